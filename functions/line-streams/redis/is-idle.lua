#!lua flags=no-writes,allow-key-locking
-- Tells whether a consumer can go on resting: its group is still calm.
--
-- KEYS[1] group; then the stream of each partition
-- ARGV[1] group as that look knew it  [2] consumer  [3] until_ms: the end of the wait  [4] a time before that look
--
-- Returns 1 if no message was appended since then, and the three times of the group are after until_ms. Else 0.
local group = redis.call('HMGET', KEYS[1], 'config', 's ' .. ARGV[2], 'waiting', 'delayed')
if group[1] ~= ARGV[1] then return 0 end
local delayed_ms = tonumber(group[4] or 0) % 1e13 -- ASIDE of append-due.lua
if math.min(tonumber(group[2] or 0), tonumber(group[3] or 0), delayed_ms) <= tonumber(ARGV[3]) then return 0 end
local read = { 'XREAD', 'COUNT', 1, 'STREAMS', unpack(KEYS, 2) }
for _ = 2, #KEYS do read[#read + 1] = ARGV[4] end
return next(redis.call(unpack(read)) or {}) and 0 or 1
