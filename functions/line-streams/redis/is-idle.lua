#!lua flags=no-writes,allow-key-locking
-- Checks whether a group is still idle, so that a consumer can keep waiting without a full poll.
--
-- KEYS[1]    group
-- KEYS[2..]  the stream of each partition
-- ARGV[1]    group config as of the last poll
-- ARGV[2]    consumer
-- ARGV[3]    until_ms: the end of the wait
-- ARGV[4]    a time before the last poll
--
-- Returns 1 if no message was appended since then and the group's three times (`s <consumer>`, `waiting`, `delayed`)
--   are after until_ms, otherwise 0.
-- Retry: safe, changes nothing.

local group = redis.call('HMGET', KEYS[1], 'config', 's ' .. ARGV[2], 'waiting', 'delayed')
if group[1] ~= ARGV[1] then
  return 0
end
local delayed_ms = tonumber(group[4] or 0) % 1e13 -- ASIDE of append-due.lua
if math.min(tonumber(group[2] or 0), tonumber(group[3] or 0), delayed_ms) <= tonumber(ARGV[3]) then
  return 0
end
local read = { 'XREAD', 'COUNT', 1, 'STREAMS', unpack(KEYS, 2) }
for _ = 2, #KEYS do
  read[#read + 1] = ARGV[4]
end
return next(redis.call(unpack(read)) or {}) and 0 or 1
