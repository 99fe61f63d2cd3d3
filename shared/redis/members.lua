#!lua flags=no-writes,allow-key-locking
-- Reads a page of a sorted set whose scores are all equal. It is a script because a plain command cannot be forced onto
-- the primary.
--
-- KEYS[1]  sorted set
-- ARGV[1]  '-', or '(' followed by the last known member
-- ARGV[2]  limit
--
-- Returns the members in order.
-- Retry: safe, changes nothing.

return redis.call('ZRANGEBYLEX', KEYS[1], ARGV[1], '+', 'LIMIT', 0, ARGV[2])
