#!lua flags=no-writes,allow-key-locking
-- Reads a page of a partition's marks (marks.lua), and reports whether any records may be unmarked.
--
-- KEYS[1]  partition (hash): the promised epoch, ballot counter, digest and marks
-- ARGV[1]  cursor, '0' for the first page
-- ARGV[2]  page size, as COUNT for HSCAN
--
-- Returns { next cursor, { field, value, ... }, unmarked }. `unmarked` is the part of the digest that stems from
--   records without marks, or nil if refresh-marks.lua has already covered it.
-- Retry: safe, read-only.

local partition_key = KEYS[1]
local cursor = ARGV[1]
local count = ARGV[2]

local digest, marked_digest, covered =
  unpack(redis.call('HMGET', partition_key, 'digest_1', 'marked_digest', 'covered'))
local unmarked = tonumber(digest or 0) - tonumber(marked_digest or 0)
local page = redis.call('HSCAN', partition_key, cursor, 'MATCH', 'mark *', 'COUNT', count)
return { page[1], page[2], unmarked ~= tonumber(covered or 0) and string.format('%.0f', unmarked) }
