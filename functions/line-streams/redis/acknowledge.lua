#!lua flags=allow-key-locking
-- Acknowledges messages, requeues them or extends their visibility timeout, for any caller with valid receipts. All
-- receipts are checked before anything changes.
--
-- KEYS[1]    operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]    group (hash): the group's config and consumers
-- KEYS[3..]  per partition: stream, due, held; see poll.lua. If ARGV[8] is set, the two dead-letter keys (dead,
--            letters) follow. The last key is the operation key under its old name, from the first release
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    'ack', 'nack', 'extend', or 'return' if the consumer never received the messages, so that the delivery
--            does not count
-- ARGV[5]    delay or visibility timeout in ms
-- ARGV[6]    '1' if the group is ordered
-- ARGV[7]    group name
-- ARGV[8]    for a `nack`: 'failed' dead-letters the messages that have no deliveries left, and 'permanent'
--            dead-letters all of them. Otherwise ''
-- ARGV[9]    the error to store with failed messages, or ''
-- ARGV[10]   deliveries_max
-- ARGV[11]   letters_max: maximum number of dead letters
-- ARGV[12..] per receipt: index of the partition in KEYS (from 1), id, nonce
--
-- Returns { 'settled', one character per receipt: o(k), s(tale) or g(one), whether a poll may be waiting, ids of new
--   dead letters }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result, without the dead letters.
--
-- Needs from clock.lua: now_ms
-- Needs from add.lua: add_letter, new_letters

local operation_key = KEYS[1]
local group_key = KEYS[2]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local action = ARGV[4]
local delay_ms = ARGV[5]
local is_ordered = ARGV[6] == '1'
local group_name = ARGV[7]
local failure_kind = ARGV[8]
local error_text = ARGV[9]
local deliveries_max = tonumber(ARGV[10])
local letters_max = tonumber(ARGV[11])

local config, waiting_until_ms, quiet_until_ms = unpack(redis.call('HMGET', group_key, 'config', 'waiting', 'quiet'))
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
local has_waiter = tonumber(waiting_until_ms or 0) > now and 1 or 0
local due_ms = now + delay_ms
local ids_by_partition = {}
local is_listed = {}
local stored = {}
for at = 12, #ARGV, 3 do
  local i = tonumber(ARGV[at])
  local id = ARGV[at + 1]
  ids_by_partition[i], is_listed[i] = ids_by_partition[i] or {}, is_listed[i] or {}
  if not is_listed[i][id] then
    table.insert(ids_by_partition[i], id)
  end
  is_listed[i][id] = true
end
for i, ids in pairs(ids_by_partition) do
  stored[i] = {}
  for n, record in ipairs(redis.call('HMGET', KEYS[3 * i + 2], unpack(ids))) do
    local nonce, deliveries, holder = string.match(record or '', '^(%S+) (%S+) (%S+)$')
    if nonce then
      stored[i][ids[n]] = { nonce = nonce, deliveries = tonumber(deliveries), holder = holder, record = record }
    end
  end
end
local result = ''
local valid_by_partition = {}
local count_by_holder = {}
for at = 12, #ARGV, 3 do
  local i = tonumber(ARGV[at])
  local id = ARGV[at + 1]
  local delivery = stored[i][id]
  local status = not delivery and 'g' or delivery.nonce ~= ARGV[at + 2] and 's' or 'o'
  if status == 'o' and not delivery.is_valid then
    valid_by_partition[i], delivery.is_valid = valid_by_partition[i] or {}, true
    table.insert(valid_by_partition[i], id)
    count_by_holder[delivery.holder] = (count_by_holder[delivery.holder] or 0) + 1
  end
  result = result .. status
end
-- Every action except `extend` invalidates its receipts. For those actions, a retry always has an invalid receipt, so
-- only then is the stored result looked up.
local recorded = (action == 'extend' or string.find(result, '[^o]')) and redis.call('MGET', operation_key, KEYS[#KEYS])
  or {}
if recorded[1] or recorded[2] then
  return { 'settled', recorded[1] or recorded[2], has_waiter }
end
if now > expires_at_ms then
  return { 'expired', now }
end
-- An `ack` frees space, so it must succeed even if Redis has no memory to store the result. An `extend` is recorded
-- after it is applied.
local call = action == 'ack' and redis.pcall or redis.call
if action ~= 'extend' then
  call('SET', operation_key, result, 'PXAT', result_until_ms)
end

-- Sets when messages are due. Every action except `extend` also invalidates their receipts.
local function reschedule(i, ids, at_ms)
  if #ids == 0 then
    return
  end
  local records, dues = {}, {}
  for n, id in ipairs(ids) do
    local delivery = stored[i][id] or {}
    local deliveries, holder =
      string.match(delivery.record or redis.call('HGET', KEYS[3 * i + 2], id), '^%S+ (%S+) (%S+)$')
    if action == 'return' and delivery.is_valid then
      deliveries = deliveries - 1
    end
    records[2 * n - 1], records[2 * n] = id, string.format('- %d %s', tonumber(deliveries), holder)
    dues[2 * n - 1], dues[2 * n] = at_ms, id
  end
  if action ~= 'extend' then
    redis.call('HSET', KEYS[3 * i + 2], unpack(records))
  end
  redis.call('ZADD', KEYS[3 * i + 1], unpack(dues))
end

-- Removes pending messages and their stored errors.
local function remove(i, ids)
  local fields = {}
  for n, id in ipairs(ids) do
    fields[2 * n - 1] = id
    fields[2 * n] = 'e ' .. id
  end
  redis.call('XACK', KEYS[3 * i], group_name, unpack(ids))
  redis.call('ZREM', KEYS[3 * i + 1], unpack(ids))
  redis.call('HDEL', KEYS[3 * i + 2], unpack(fields))
end

-- Dead-letters the failed messages that must not be redelivered. Stores the error for the rest and returns their ids.
local function fail(i, ids)
  local keys = { stream = KEYS[3 * i], held = KEYS[3 * i + 2], dead = KEYS[#KEYS - 2], letters = KEYS[#KEYS - 1] }
  local retried = {}
  for _, id in ipairs(ids) do
    local delivery = stored[i][id]
    local message = {
      id = id,
      partition = string.match(keys.stream, '%d+$'),
      deliveries = delivery.deliveries,
      holder = delivery.holder,
      last_error = error_text ~= '' and error_text,
      is_permanent = failure_kind == 'permanent',
    }
    local is_final = message.is_permanent or delivery.deliveries >= deliveries_max
    if is_final and add_letter(keys, message, letters_max, now) then
      delivery.is_dead = true
      remove(i, { id })
      redis.pcall('HINCRBY', group_key, 'c ' .. delivery.holder, -1)
    else
      retried[#retried + 1] = id
      if message.last_error then
        redis.pcall('HSET', keys.held, 'e ' .. id, message.last_error)
      end
    end
  end
  return retried
end

-- poll.lua skips its check for due messages until the time in `quiet`, so that time must be cleared.
if action ~= 'ack' and due_ms < tonumber(quiet_until_ms or 0) then
  redis.call('HDEL', group_key, 'quiet')
end
for i, ids in pairs(valid_by_partition) do
  if action == 'ack' then
    remove(i, ids)
  elseif action ~= 'extend' and is_ordered then
    -- Messages behind a requeued one are requeued too, so that they cannot overtake it.
    local blocked = {}
    local is_blocked = false
    for _, entry in ipairs(redis.call('XPENDING', KEYS[3 * i], group_name, '-', '+', 1000)) do
      is_blocked = is_blocked or stored[i][entry[1]] and stored[i][entry[1]].is_valid
      if is_blocked then
        blocked[#blocked + 1] = entry[1]
      end
    end
    local retried = failure_kind == '' and ids or fail(i, ids)
    local requeued = {}
    for _, id in ipairs(blocked) do
      if not (stored[i][id] or {}).is_dead then
        requeued[#requeued + 1] = id
      end
    end
    -- If all of them were dead-lettered, the messages behind them are due immediately.
    reschedule(i, requeued, #retried > 0 and due_ms or now)
  else
    reschedule(i, failure_kind == '' and ids or fail(i, ids), due_ms)
  end
end
for holder, n in pairs(count_by_holder) do
  if action == 'ack' then
    redis.pcall('HINCRBY', group_key, 'c ' .. holder, -n)
  end
  if action == 'extend' then
    redis.pcall('HSET', group_key, 's ' .. holder, string.format('%.0f', now))
  end
end
if action == 'extend' then
  redis.pcall('SET', operation_key, result, 'PXAT', result_until_ms)
end
return { 'settled', result, has_waiter, new_letters }
