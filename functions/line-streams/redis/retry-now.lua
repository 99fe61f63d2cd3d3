#!lua flags=allow-key-locking
-- Ends the backoff of one failed message. It changes only due times, so it neither counts nor refunds a delivery, and
-- leaves every receipt valid.
--
-- KEYS[1]     operation (string): the result of this call
-- KEYS[2]     group (hash): the group's config and consumers
-- KEYS[3..5]  the message's partition: stream, due, held; see poll/poll.lua
-- ARGV[1]     group config as cached by the Worker
-- ARGV[2]     expires_at_ms: deadline after which the call is rejected
-- ARGV[3]     result_until_ms: when the stored result expires
-- ARGV[4]     group name
-- ARGV[5]     '1' if the group is ordered
-- ARGV[6]     deliveries_max
-- ARGV[7]     the message's id, without its partition
-- ARGV[8]     its number of deliveries, as the caller saw it
-- ARGV[9]     the end of its backoff, as the caller saw it, or ''
-- ARGV[10]    how many messages earlier calls have searched
--
-- A redriven message has no entry under its id, so the script searches the messages that are in such a backoff.
--
-- Returns { 'done', 1 if it ended the backoff or else 0, now }; or, without any change, { 'cut_short', the next
--   ARGV[10] }, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from clock.lua: now_ms
-- Needs from budget.lua: has_budget, spend_on_read
-- Needs from deliveries.lua: NO_NONCE, decode_delivery, decode_message, list_pending, set_due

local operation_key = KEYS[1]
local group_key = KEYS[2]
local partition = { stream_key = KEYS[3], due_key = KEYS[4], held_key = KEYS[5] }
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local group_name = ARGV[4]
local is_ordered = ARGV[5] == '1'
local deliveries_max = tonumber(ARGV[6])
local message_id = ARGV[7]
local seen_count = tonumber(ARGV[8])
local seen_due_ms = ARGV[9] ~= '' and tonumber(ARGV[9])
local searched = tonumber(ARGV[10])

local BLOCKED_MAX = 1000
local SEARCH_MAX = 1000

-- Returns the id of the entry that a redrive has appended for the message. If it finds none, the second value is where
-- the search must continue, if anywhere.
local function find_redriven(now)
  local first_id = message_id .. '-' .. string.match(partition.stream_key, ':(%d+)$')
  local from = seen_due_ms and ARGV[9] or string.format('(%.0f', now)
  local to = seen_due_ms and ARGV[9] or '+inf'
  local ids = redis.call('ZRANGE', partition.due_key, from, to, 'BYSCORE', 'LIMIT', searched, SEARCH_MAX)
  for n, id in ipairs(ids) do
    if not has_budget() then
      return nil, searched + n - 1
    end
    for _, entry in ipairs(redis.call('XRANGE', partition.stream_key, id, id)) do
      local message = decode_message(entry)
      if message.first_id == first_id then
        return id, nil
      end
      spend_on_read(message.payload)
    end
  end
  return nil, #ids == SEARCH_MAX and searched + SEARCH_MAX
end

-- A message without deliveries has not failed, and one with none left would become a dead letter instead of running.
local function is_in_seen_backoff(delivery, now)
  if delivery.nonce ~= NO_NONCE or delivery.count ~= seen_count then
    return false
  end
  local due_ms = (redis.call('ZSCORE', partition.due_key, delivery.id) or 0) + 0
  return seen_count > 0 and seen_count < deliveries_max and due_ms > now and (seen_due_ms or due_ms) == due_ms
end

-- In an ordered group, the messages that no consumer is working on share the backoff of the first one. The deliveries
-- of the others are refunded whenever it fails, so only the due time tells one of their backoffs from the next.
local function list_sharing_backoff(id)
  local pending_ids = list_pending(partition, group_name, BLOCKED_MAX)
  local ids = {}
  for n, record in ipairs(#pending_ids > 0 and redis.call('HMGET', partition.held_key, unpack(pending_ids)) or {}) do
    local delivery = decode_delivery(pending_ids[n], record)
    if delivery and delivery.nonce == NO_NONCE then
      if #ids == 0 and delivery.count >= deliveries_max then
        return {}
      end
      ids[#ids + 1] = delivery.id
    end
  end
  return (seen_due_ms or ids[1] == id) and ids or {}
end

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
local recorded = redis.call('GET', operation_key)
if recorded then
  return { 'done', recorded, now }
end
if now > expires_at_ms then
  return { 'expired', now }
end
local delivery = decode_delivery(message_id, redis.call('HGET', partition.held_key, message_id))
if not delivery then
  local id, next_searched = find_redriven(now)
  if next_searched then
    return { 'cut_short', next_searched }
  end
  delivery = id and decode_delivery(id, redis.call('HGET', partition.held_key, id))
end
local due_ids = {}
if delivery and is_in_seen_backoff(delivery, now) then
  due_ids = is_ordered and list_sharing_backoff(delivery.id) or { delivery.id }
end
if #due_ids > 0 then
  set_due(partition, due_ids, now)
  redis.call('HDEL', group_key, 'quiet') -- polls would not look for due messages until then
end
local applied = #due_ids > 0 and 1 or 0
redis.pcall('SET', operation_key, applied, 'PXAT', result_until_ms)
return { 'done', applied, now }
