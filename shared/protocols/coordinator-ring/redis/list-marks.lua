#!lua flags=no-writes,allow-key-locking
-- Reads a page of a partition's marks (marks.lua), and tells whether records may lack theirs.
--
-- KEYS[1]  partition
-- ARGV[1]  cursor, '0' for the first page
-- ARGV[2]  count
--
-- Returns { next cursor, { field, value, ... }, unmarked }. `unmarked` is the share of the digest that stems from
--   scripts without marks, or nil if refresh-marks.lua has covered it.
-- Retry: safe, read-only.

local state = redis.call('HMGET', KEYS[1], 'digest_1', 'marked_digest', 'covered')
local unmarked = tonumber(state[1] or 0) - tonumber(state[2] or 0)
local page = redis.call('HSCAN', KEYS[1], ARGV[1], 'MATCH', 'mark *', 'COUNT', ARGV[2])
return { page[1], page[2], unmarked ~= tonumber(state[3] or 0) and string.format('%.0f', unmarked) }
