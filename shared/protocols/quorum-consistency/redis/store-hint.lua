#!lua flags=allow-key-locking
-- Records a hint that another node has missed a record.
--
-- KEYS[1]  hints (sorted set): the names of the records that the other node missed, by time. Hints have no TTL, because
--          they hold no value that could become stale
-- ARGV[1]  record name
-- ARGV[2]  hints_max
--
-- Returns 1, or 0 if there are already hints_max hints. It then records the empty name, which means that all records
--   must be compared.
-- Retry: refreshes the time of the hint.
--
-- Needs from clock.lua: now_ms

local hints_key = KEYS[1]
local name = ARGV[1]
local hints_max = tonumber(ARGV[2])

local now = now_ms()
local is_full = redis.call('ZCARD', hints_key) >= hints_max
redis.call('ZADD', hints_key, now, is_full and '' or name)
return is_full and 0 or 1
