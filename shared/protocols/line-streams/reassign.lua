#!lua flags=allow-key-locking
-- Reassigns a consumer's messages to another consumer, due immediately and with their receipts invalidated. It can then
-- remove the first consumer.
--
-- KEYS[1]    operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]    group
-- KEYS[3..]  per partition: stream, due, held; see functions/line-streams/redis/poll/poll.lua
-- ARGV[1]    group config as the caller read it
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    group name
-- ARGV[5]    source consumer
-- ARGV[6]    target consumer; a name with a parenthesis is a placeholder, not a real consumer
-- ARGV[7]    min_idle_ms
-- ARGV[8]    messages_max
-- ARGV[9]    'keep' keeps the source consumer. 'remove' deletes it if it has no messages left, and messages that it has
--            returned keep their delay. 'leave' does the same, and treats the messages that it still holds as never
--            received
-- ARGV[10]   '1' to move only messages that are already due
-- ARGV[11]   maximum of messages that a consumer may hold
-- ARGV[12]   consumers_max
--
-- Returns { 'moved', count, messages the source has left, whether a poll may be waiting }; or, without any change,
--   { 'too_many_consumers' }, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from pending-limit.lua: PARTITION_PENDING_MAX, pending_counts

local group = redis.call('HMGET', KEYS[2], 'config', 'waiting', 'c ' .. ARGV[6], 's ' .. ARGV[6], 'consumers')
if group[1] ~= ARGV[1] then
  return { 'stale', group[1] }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_awaited = tonumber(group[2] or 0) > now and 1 or 0
local known = redis.call('GET', KEYS[1])
if known then
  local moved, left = string.match(known, '^(%d+) (%d+)$')
  return { 'moved', moved, left, is_awaited }
end
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end

local is_nobody = string.find(ARGV[6], '(', 1, true)
local is_new = not is_nobody and not group[4]
if is_new and tonumber(group[5] or 0) >= tonumber(ARGV[12]) then
  return { 'too_many_consumers' }
end
local moved, left = 0, 0
local room = tonumber(ARGV[8])
if not is_nobody then
  room = math.min(room, math.max(0, ARGV[11] - (group[3] or 0)))
end

-- Returns the name under which Redis lists the new holder's entries of this stream, and how many of `count` fit there.
local function owner_in(stream, count)
  if count == 0 or (group[3] or 0) + count <= PARTITION_PENDING_MAX then
    return ARGV[6], count
  end
  local counts = pending_counts(stream, ARGV[4])
  if not is_nobody then
    return ARGV[6], PARTITION_PENDING_MAX - (counts[ARGV[6]] or 0)
  end
  local name = ARGV[6]
  local number = 1
  while counts[name] and counts[name] + count > PARTITION_PENDING_MAX do
    number = number + 1
    name = ARGV[6] .. number
  end
  return name, count
end

for i = 1, (#KEYS - 2) / 3 do
  local stream, due, held = KEYS[3 * i], KEYS[3 * i + 1], KEYS[3 * i + 2]
  local entries = redis.call('XPENDING', stream, ARGV[4], '-', '+', ARGV[11], ARGV[5])
  local owner, fits = owner_in(stream, #entries)
  local all, ids = {}, {}
  for n, entry in ipairs(entries) do
    all[n] = entry[1]
  end
  local scores = #all > 0 and redis.call('ZMSCORE', due, unpack(all)) or {}
  local due_ms_of = {}
  for n, id in ipairs(all) do
    due_ms_of[id] = scores[n] or now
    local is_idle = entries[n][3] >= tonumber(ARGV[7]) and (ARGV[10] ~= '1' or tonumber(due_ms_of[id]) <= now)
    if is_idle and moved + #ids < room and #ids < fits then
      ids[#ids + 1] = id
    else
      left = left + 1
    end
  end
  if #ids > 0 then
    local records, dues = {}, {}
    for n, record in ipairs(redis.call('HMGET', held, unpack(ids))) do
      local nonce, deliveries = string.match(record or '- 0 -', '^(%S+) (%S+)')
      local is_returned = nonce == '-'
      local due_ms = now
      if ARGV[9] ~= 'keep' and is_returned then
        due_ms = due_ms_of[ids[n]]
      end
      if ARGV[9] == 'leave' and not is_returned then
        deliveries = deliveries - 1
      end
      records[2 * n - 1], records[2 * n] = ids[n], '- ' .. deliveries .. ' ' .. ARGV[6]
      dues[2 * n - 1], dues[2 * n] = due_ms, ids[n]
    end
    local claim = { 'XCLAIM', stream, ARGV[4], owner, 0, unpack(ids) }
    claim[#claim + 1] = 'JUSTID'
    -- A full store rejects these writes. Then the messages stay where they are.
    local is_done = type(redis.pcall('HSET', held, unpack(records))) == 'number'
      and type(redis.pcall('ZADD', due, unpack(dues))) == 'number'
      and not redis.pcall(unpack(claim)).err
    if is_done then
      moved = moved + #ids
    else
      left = left + #ids
    end
  end
end
if moved > 0 and is_new then -- it counts as a consumer, and is removed when it is silent
  redis.pcall('HSET', KEYS[2], 's ' .. ARGV[6], string.format('%.0f', now), 'consumers', (group[5] or 0) + 1)
end
if moved > 0 then
  redis.call('HDEL', KEYS[2], 'quiet') -- they are due now; see poll.lua
  redis.pcall('HINCRBY', KEYS[2], 'c ' .. ARGV[5], -moved)
  redis.pcall('HINCRBY', KEYS[2], 'c ' .. ARGV[6], moved)
end
if ARGV[9] ~= 'keep' and left == 0 then
  -- Redis would silently drop the pending messages of a deleted consumer.
  for i = 3, #KEYS, 3 do
    local held = redis.call('XPENDING', KEYS[i], ARGV[4], '-', '+', 1, ARGV[5])
    if #held == 0 then
      redis.call('XGROUP', 'DELCONSUMER', KEYS[i], ARGV[4], ARGV[5])
    end
  end
  if redis.call('HDEL', KEYS[2], 's ' .. ARGV[5]) == 1 then
    redis.call('HINCRBY', KEYS[2], 'consumers', -1)
  end
  redis.call('HDEL', KEYS[2], 'c ' .. ARGV[5])
end
redis.pcall('SET', KEYS[1], moved .. ' ' .. left, 'PXAT', ARGV[3])
return { 'moved', moved, left, is_awaited }
