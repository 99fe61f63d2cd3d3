#!lua flags=allow-key-locking
-- Accepts a record under a ballot, unless a higher ballot was promised. The record has no TTL.
--
-- KEYS[1]  record
-- KEYS[2]  mark of its stripe
-- KEYS[3]  names in the stripe
-- KEYS[4]  names of deleted records, by time of deletion
-- KEYS[5]  names of expiring values, by expiry. Releases without expiry support must not find these in KEYS[4]
-- ARGV[1]  members
-- ARGV[2]  epoch
-- ARGV[3]  ballot
-- ARGV[4]  expires_at_ms, or ''
-- ARGV[5]  name
-- ARGV[6]  history
-- ARGV[7]  ops
-- ARGV[8]  type, or for a deletion the milliseconds to add to the time of deletion
-- ARGV[9]  value; absent for a deletion
--
-- Returns { 'accepted', now_ms }, { 'outbid', promised }, { 'epoch_over', epoch }, { 'expired', now_ms }, { 'empty' }
--   or { 'foreign' }. now_ms is omitted if the script did not need it.
-- Retry: changes nothing and returns 'accepted'.

local mark = redis.call('HMGET', KEYS[2], 'epoch', 'members', 'floor')
if not mark[1] then
  return { 'empty' }
end
if mark[2] ~= ARGV[1] then
  return { 'foreign' }
end
if mark[1] ~= ARGV[2] then
  return { 'epoch_over', mark[1] }
end
local held = redis.call('HMGET', KEYS[1], 'promised', 'accepted', 'type', 'history')
if held[2] == ARGV[3] then
  return { 'accepted' }
end
local promised = held[1] or ''
if not held[2] and mark[3] > promised then
  promised = mark[3]
end
if ARGV[3] < promised then
  return { 'outbid', promised }
end
local now
if ARGV[4] ~= '' or not ARGV[9] then
  local time = redis.call('TIME')
  now = time[1] * 1000 + math.floor(time[2] / 1000)
  if ARGV[4] ~= '' and now > tonumber(ARGV[4]) then
    return { 'expired', now }
  end
end

-- A value's expiry is the suffix of its version, which is the last one in the history.
local function ends(type, history)
  return type and string.match(history, '%.(%d+)$')
end

local ends_at = ARGV[9] and ends(ARGV[8], ARGV[6])
-- The indexes come first, because they may be full. Nothing else has changed then.
if not held[2] then
  redis.call('ZADD', KEYS[3], 0, ARGV[5])
end
if ends_at then
  redis.call('ZADD', KEYS[5], ends_at, ARGV[5])
end
if not ARGV[9] then
  redis.call('ZADD', KEYS[4], now + ARGV[8], ARGV[5])
end
local fields = { 'promised', ARGV[3], 'accepted', ARGV[3], 'history', ARGV[6], 'ops', ARGV[7] }
if ARGV[9] then
  redis.call('HSET', KEYS[1], 'type', ARGV[8], 'value', ARGV[9], unpack(fields))
  if held[2] and not held[3] then
    redis.call('ZREM', KEYS[4], ARGV[5])
  end
else
  redis.call('HSET', KEYS[1], unpack(fields))
  if held[3] then
    redis.call('HDEL', KEYS[1], 'type', 'value')
  end
end
if ends(held[3], held[4]) and not ends_at then
  redis.call('ZREM', KEYS[5], ARGV[5])
end
-- A promise without a record has a TTL.
if held[1] and not held[2] then
  redis.call('PERSIST', KEYS[1])
end
return { 'accepted', now }
