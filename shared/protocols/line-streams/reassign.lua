#!lua flags=allow-key-locking
-- Reassigns a consumer's messages to another consumer, due immediately and with their receipts invalidated. It can then
-- remove the first consumer.
--
-- KEYS[1]    operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]    group (hash): the group's config and consumers
-- KEYS[3..]  per partition: stream, due, held; see functions/line-streams/redis/poll/poll.lua
-- ARGV[1]    group config as the caller read it
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    group name
-- ARGV[5]    source consumer
-- ARGV[6]    target consumer; a name with a parenthesis is a placeholder, not a real consumer
-- ARGV[7]    min_idle_ms
-- ARGV[8]    messages_max
-- ARGV[9]    'keep' keeps the source consumer. 'remove' deletes it if it has no messages left, and messages that it has
--            returned keep their delay. 'leave' does the same, and treats the messages that it still holds as never
--            received
-- ARGV[10]   '1' to move only messages that are already due
-- ARGV[11]   maximum number of messages that a consumer may hold
-- ARGV[12]   consumers_max
--
-- Returns { 'moved', count, messages the source has left, whether a poll may be waiting }; or, without any change,
--   { 'too_many_consumers' }, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from clock.lua: now_ms
-- Needs from pending-limit.lua: PARTITION_PENDING_MAX, pending_counts

local operation_key = KEYS[1]
local group_key = KEYS[2]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local group_name = ARGV[4]
local source = ARGV[5]
local target = ARGV[6]
local min_idle_ms = tonumber(ARGV[7])
local messages_max = tonumber(ARGV[8])
local mode = ARGV[9]
local moves_only_due = ARGV[10] == '1'
local pending_max = ARGV[11]
local consumers_max = tonumber(ARGV[12])

local config, waiting_until_ms, target_pending, target_seen_ms, consumer_count =
  unpack(redis.call('HMGET', group_key, 'config', 'waiting', 'c ' .. target, 's ' .. target, 'consumers'))
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
local has_waiter = tonumber(waiting_until_ms or 0) > now and 1 or 0
local recorded = redis.call('GET', operation_key)
if recorded then
  local moved, remaining = string.match(recorded, '^(%d+) (%d+)$')
  return { 'moved', moved, remaining, has_waiter }
end
if now > expires_at_ms then
  return { 'expired', now }
end

local is_placeholder = string.find(target, '(', 1, true)
local is_new = not is_placeholder and not target_seen_ms
if is_new and tonumber(consumer_count or 0) >= consumers_max then
  return { 'too_many_consumers' }
end
local moved, remaining = 0, 0
local room = messages_max
if not is_placeholder then
  room = math.min(room, math.max(0, pending_max - (target_pending or 0)))
end

-- Returns the consumer name to claim this stream's entries under, and how many more entries that name can take.
local function choose_owner(stream, count)
  if count == 0 or (target_pending or 0) + count <= PARTITION_PENDING_MAX then
    return target, count
  end
  local counts = pending_counts(stream, group_name)
  if not is_placeholder then
    return target, PARTITION_PENDING_MAX - (counts[target] or 0)
  end
  local name = target
  local number = 1
  while counts[name] and counts[name] + count > PARTITION_PENDING_MAX do
    number = number + 1
    name = target .. number
  end
  return name, count
end

for i = 1, (#KEYS - 2) / 3 do
  local stream, due, held = KEYS[3 * i], KEYS[3 * i + 1], KEYS[3 * i + 2]
  local entries = redis.call('XPENDING', stream, group_name, '-', '+', pending_max, source)
  local owner, capacity = choose_owner(stream, #entries)
  local pending_ids, ids = {}, {}
  for n, entry in ipairs(entries) do
    pending_ids[n] = entry[1]
  end
  local scores = #pending_ids > 0 and redis.call('ZMSCORE', due, unpack(pending_ids)) or {}
  local due_ms_by_id = {}
  for n, id in ipairs(pending_ids) do
    due_ms_by_id[id] = scores[n] or now
    local is_idle = entries[n][3] >= min_idle_ms and (not moves_only_due or tonumber(due_ms_by_id[id]) <= now)
    if is_idle and moved + #ids < room and #ids < capacity then
      ids[#ids + 1] = id
    else
      remaining = remaining + 1
    end
  end
  if #ids > 0 then
    local records, dues = {}, {}
    for n, record in ipairs(redis.call('HMGET', held, unpack(ids))) do
      local nonce, deliveries = string.match(record or '- 0 -', '^(%S+) (%S+)')
      local is_returned = nonce == '-'
      local due_ms = now
      if mode ~= 'keep' and is_returned then
        due_ms = due_ms_by_id[ids[n]]
      end
      if mode == 'leave' and not is_returned then
        deliveries = deliveries - 1
      end
      records[2 * n - 1], records[2 * n] = ids[n], '- ' .. deliveries .. ' ' .. target
      dues[2 * n - 1], dues[2 * n] = due_ms, ids[n]
    end
    local claim = { 'XCLAIM', stream, group_name, owner, 0, unpack(ids) }
    claim[#claim + 1] = 'JUSTID'
    -- If Redis is out of memory, these writes fail and the messages stay with the source consumer.
    local is_done = type(redis.pcall('HSET', held, unpack(records))) == 'number'
      and type(redis.pcall('ZADD', due, unpack(dues))) == 'number'
      and not redis.pcall(unpack(claim)).err
    if is_done then
      moved = moved + #ids
    else
      remaining = remaining + #ids
    end
  end
end
if moved > 0 and is_new then -- register the target as a consumer, so that it is removed once idle
  redis.pcall('HSET', group_key, 's ' .. target, string.format('%.0f', now), 'consumers', (consumer_count or 0) + 1)
end
if moved > 0 then
  redis.call('HDEL', group_key, 'quiet') -- the moved messages may be due now; see poll.lua
  redis.pcall('HINCRBY', group_key, 'c ' .. source, -moved)
  redis.pcall('HINCRBY', group_key, 'c ' .. target, moved)
end
if mode ~= 'keep' and remaining == 0 then
  -- Redis would silently drop the pending messages of a deleted consumer.
  for i = 3, #KEYS, 3 do
    local held = redis.call('XPENDING', KEYS[i], group_name, '-', '+', 1, source)
    if #held == 0 then
      redis.call('XGROUP', 'DELCONSUMER', KEYS[i], group_name, source)
    end
  end
  if redis.call('HDEL', group_key, 's ' .. source) == 1 then
    redis.call('HINCRBY', group_key, 'consumers', -1)
  end
  redis.call('HDEL', group_key, 'c ' .. source)
end
redis.pcall('SET', operation_key, moved .. ' ' .. remaining, 'PXAT', result_until_ms)
return { 'moved', moved, remaining, has_waiter }
