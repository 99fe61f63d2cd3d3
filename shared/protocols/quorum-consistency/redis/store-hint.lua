#!lua flags=allow-key-locking
-- Records a hint that another node has missed a record.
--
-- KEYS[1]  hints for that node, by time. They have no TTL, because they hold no value that could become stale
-- ARGV[1]  name
-- ARGV[2]  hints_max
--
-- Returns 1, or 0 if there are already hints_max hints. It then records the empty name, which means that all records
--   must be compared.
-- Retry: refreshes the time of the hint.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_full = redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2])
redis.call('ZADD', KEYS[1], now, is_full and '' or ARGV[1])
return is_full and 0 or 1
