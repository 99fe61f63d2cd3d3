#!lua flags=allow-key-locking
-- Acknowledges messages, requeues them or extends their visibility timeout, for any caller with valid receipts. All
-- receipts are checked before anything changes.
--
-- KEYS[1]    operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]    group
-- KEYS[3..]  per partition: stream, due, held; see poll.lua. With ARGV[8], dead and letters follow. The last key is
--            the operation as the first release named it
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    'ack', 'nack', 'extend', or 'return' if the consumer never received the messages, so that the delivery
--            does not count
-- ARGV[5]    delay or visibility timeout in ms
-- ARGV[6]    ordered
-- ARGV[7]    group name
-- ARGV[8]    for a `nack`: 'failed' dead-letters the messages that have no deliveries left, 'permanent' all. Or ''
-- ARGV[9]    the error to store with failed messages, or ''
-- ARGV[10]   deliveries_max
-- ARGV[11]   letters_max
-- ARGV[12..] per receipt: index of the partition in KEYS (from 1), id, nonce
--
-- Returns { 'settled', one letter per receipt: o(k), s(tale) or g(one), whether a poll may be waiting, ids of new
--   dead letters }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result, without the dead letters.
--
-- Needs from add.lua: add_letter, new_letters

local group = redis.call('HMGET', KEYS[2], 'config', 'waiting', 'quiet')
if group[1] ~= ARGV[1] then
  return { 'stale', group[1] }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_awaited = tonumber(group[2] or 0) > now and 1 or 0
local due_ms = now + ARGV[5]
local ids_in = {}
local asked = {}
local stored = {}
for at = 12, #ARGV, 3 do
  local i = tonumber(ARGV[at])
  local id = ARGV[at + 1]
  ids_in[i], asked[i] = ids_in[i] or {}, asked[i] or {}
  if not asked[i][id] then
    table.insert(ids_in[i], id)
  end
  asked[i][id] = true
end
for i, ids in pairs(ids_in) do
  stored[i] = {}
  for n, record in ipairs(redis.call('HMGET', KEYS[3 * i + 2], unpack(ids))) do
    local nonce, deliveries, holder = string.match(record or '', '^(%S+) (%S+) (%S+)$')
    if nonce then
      stored[i][ids[n]] = { nonce = nonce, deliveries = tonumber(deliveries), holder = holder, record = record }
    end
  end
end
local answer = ''
local good_in = {}
local held_by = {}
for at = 12, #ARGV, 3 do
  local i = tonumber(ARGV[at])
  local id = ARGV[at + 1]
  local found = stored[i][id]
  local letter = not found and 'g' or found.nonce ~= ARGV[at + 2] and 's' or 'o'
  if letter == 'o' and not found.is_counted then
    good_in[i], found.is_counted = good_in[i] or {}, true
    table.insert(good_in[i], id)
    held_by[found.holder] = (held_by[found.holder] or 0) + 1
  end
  answer = answer .. letter
end
-- An applied call has invalidated its receipts, unless it was an `extend`. So a stored result can only exist if one of
-- them is invalid.
local known = (ARGV[4] == 'extend' or string.find(answer, '[^o]')) and redis.call('MGET', KEYS[1], KEYS[#KEYS]) or {}
if known[1] or known[2] then
  return { 'settled', known[1] or known[2], is_awaited }
end
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
-- A full store cannot record the result, but still accepts an `ack`, which frees space. An `extend` is recorded after
-- it is applied.
local remember = ARGV[4] == 'ack' and redis.pcall or redis.call
if ARGV[4] ~= 'extend' then
  remember('SET', KEYS[1], answer, 'PXAT', ARGV[3])
end

-- Sets when messages are due. All but an `extend` also make their receipts invalid.
local function put_back(i, ids, at_ms)
  if #ids == 0 then
    return
  end
  local records, dues = {}, {}
  for n, id in ipairs(ids) do
    local found = stored[i][id] or {}
    local deliveries, holder =
      string.match(found.record or redis.call('HGET', KEYS[3 * i + 2], id), '^%S+ (%S+) (%S+)$')
    if ARGV[4] == 'return' and found.is_counted then
      deliveries = deliveries - 1
    end
    records[2 * n - 1], records[2 * n] = id, string.format('- %d %s', tonumber(deliveries), holder)
    dues[2 * n - 1], dues[2 * n] = at_ms, id
  end
  if ARGV[4] ~= 'extend' then
    redis.call('HSET', KEYS[3 * i + 2], unpack(records))
  end
  redis.call('ZADD', KEYS[3 * i + 1], unpack(dues))
end

-- Removes messages from the pending ones, with their stored errors.
local function remove(i, ids)
  local fields = {}
  for n, id in ipairs(ids) do
    fields[2 * n - 1] = id
    fields[2 * n] = 'e ' .. id
  end
  redis.call('XACK', KEYS[3 * i], ARGV[7], unpack(ids))
  redis.call('ZREM', KEYS[3 * i + 1], unpack(ids))
  redis.call('HDEL', KEYS[3 * i + 2], unpack(fields))
end

-- Dead-letters the failed messages that must not be redelivered. Stores the error of the others, and returns those.
local function fail(i, ids)
  local keys = { stream = KEYS[3 * i], held = KEYS[3 * i + 2], dead = KEYS[#KEYS - 2], letters = KEYS[#KEYS - 1] }
  local left = {}
  for _, id in ipairs(ids) do
    local found = stored[i][id]
    local message = {
      id = id,
      partition = string.match(keys.stream, '%d+$'),
      deliveries = found.deliveries,
      holder = found.holder,
      last_error = ARGV[9] ~= '' and ARGV[9],
      is_permanent = ARGV[8] == 'permanent',
    }
    local is_final = message.is_permanent or found.deliveries >= tonumber(ARGV[10])
    if is_final and add_letter(keys, message, tonumber(ARGV[11]), now) then
      found.is_dead = true
      remove(i, { id })
      redis.pcall('HINCRBY', KEYS[2], 'c ' .. found.holder, -1)
    else
      left[#left + 1] = id
      if message.last_error then
        redis.pcall('HSET', keys.held, 'e ' .. id, message.last_error)
      end
    end
  end
  return left
end

-- poll.lua uses `quiet` to skip its check for due messages.
if ARGV[4] ~= 'ack' and due_ms < tonumber(group[3] or 0) then
  redis.call('HDEL', KEYS[2], 'quiet')
end
for i, ids in pairs(good_in) do
  if ARGV[4] == 'ack' then
    remove(i, ids)
  elseif ARGV[4] ~= 'extend' and ARGV[6] == '1' then
    -- Messages behind a requeued one are requeued too, so that they cannot overtake it.
    local behind = {}
    local is_behind = false
    for _, entry in ipairs(redis.call('XPENDING', KEYS[3 * i], ARGV[7], '-', '+', 1000)) do
      is_behind = is_behind or stored[i][entry[1]] and stored[i][entry[1]].is_counted
      if is_behind then
        behind[#behind + 1] = entry[1]
      end
    end
    local left = ARGV[8] == '' and ids or fail(i, ids)
    local requeued = {}
    for _, id in ipairs(behind) do
      if not (stored[i][id] or {}).is_dead then
        requeued[#requeued + 1] = id
      end
    end
    -- Nothing has to wait for a dead letter.
    put_back(i, requeued, #left > 0 and due_ms or now)
  else
    put_back(i, ARGV[8] == '' and ids or fail(i, ids), due_ms)
  end
end
for holder, n in pairs(held_by) do
  if ARGV[4] == 'ack' then
    redis.pcall('HINCRBY', KEYS[2], 'c ' .. holder, -n)
  end
  if ARGV[4] == 'extend' then
    redis.pcall('HSET', KEYS[2], 's ' .. holder, string.format('%.0f', now))
  end
end
if ARGV[4] == 'extend' then
  redis.pcall('SET', KEYS[1], answer, 'PXAT', ARGV[3])
end
return { 'settled', answer, is_awaited, new_letters }
