#!lua flags=no-writes,allow-key-locking
-- Reads a page of a sorted set whose scores are all equal. It is a script because a plain command cannot be forced onto
-- the primary.
--
-- KEYS[1]  sorted set
-- ARGV[1]  '-', or '(' followed by the last member of the previous page
-- ARGV[2]  limit: maximum number of results
--
-- Returns the members in order.
-- Retry: safe, changes nothing.

local set_key = KEYS[1]
local lower_bound = ARGV[1]
local limit = ARGV[2]

return redis.call('ZRANGEBYLEX', set_key, lower_bound, '+', 'LIMIT', 0, limit)
