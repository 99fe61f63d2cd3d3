#!lua flags=allow-key-locking
-- Notes that another node has missed a record.
-- KEYS[1] hints for that node, by time
-- ARGV[1] name  [2] hints_max
-- Returns 1; or 0 when there are hints_max already. Then the empty name is noted: all records must be compared.
-- A repeat renews the time of the hint. Hints have no TTL, as they hold no value that could become old.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_full = redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2])
redis.call('ZADD', KEYS[1], now, is_full and '' or ARGV[1])
return is_full and 0 or 1
