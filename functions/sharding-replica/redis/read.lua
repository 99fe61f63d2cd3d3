#!lua flags=no-writes,allow-key-locking
-- Reads records, with the mark and the sequence number that show whether this database may serve them.
--
-- KEYS[1..]  per read: stripe, record; see write.lua
-- ARGV[1]    bytes_max: once the values exceed this in total, no further value is returned; -1 returns none at all
-- ARGV[2..]  per read: its slot
--
-- Returns per read { mark, last sequence of the stripe, change, version, type, value }, with null for missing parts. An
--   omitted value is null but still has its version. If the key expires, its expiry and the current time follow.
-- Retry: safe, read-only.
--
-- Needs from expiring.lua: expiry_of

local bytes = 0
local replies = {}
local now = nil

local function clock()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

for i = 1, #KEYS / 2 do
  local mark, last = unpack(redis.call('HMGET', KEYS[2 * i - 1], ARGV[i + 1], 'last'))
  local change, version, type, value, x = unpack(redis.call('HMGET', KEYS[2 * i], 'c', 'v', 't', 'b', 'x'))
  local expires_at, timed = expiry_of(change, x)
  if expires_at then
    now, version = now or clock(), timed
    if expires_at <= now then
      version, value = false, false
    end
  end
  bytes = bytes + #(value or '')
  if bytes > tonumber(ARGV[1]) and (i > 1 or ARGV[1] == '-1') then
    value = false
  end
  replies[i] = { mark, last, change, version, type, value, expires_at, expires_at and now }
end
return replies
