#!lua flags=no-writes,allow-key-locking
-- Reads dead letters, oldest message first, after a cursor. The letter at the cursor may be gone by now, or have
-- moved to the back because it was redriven and has failed again.
--
-- KEYS[1]  group (hash): the group's config and consumers
-- KEYS[2]  dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[3]  letters (hash): the dead letters by id, see add.lua
-- ARGV[1]  group config as cached by the Worker
-- ARGV[2]  limit: maximum number of results
-- ARGV[3]  id to continue after, or ''
-- ARGV[4]  its score in `dead`, or ''
-- ARGV[5]  bytes_max: no further letter is returned once they add up to this. 0 lists only the ids
--
-- Returns { 'letters', { id, ... }, { letter of each of the first ids, ... } } or { 'stale', group }.
-- Retry: safe, read-only.

local group_key = KEYS[1]
local dead_key = KEYS[2]
local letters_key = KEYS[3]
local cached_config = ARGV[1]
local limit = ARGV[2]
local after_id = ARGV[3]
local after_score = ARGV[4]
local bytes_left = tonumber(ARGV[5])

-- Loading large letters into Lua blocks Redis, so the first page shows how many more will fit.
local FIRST_PAGE_SIZE = 32

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local from = 0
if after_id ~= '' then
  local is_in_place = (redis.call('ZSCORE', dead_key, after_id) or -1) + 0 == tonumber(after_score)
  local rank = is_in_place and redis.call('ZRANK', dead_key, after_id)
  from = rank and rank + 1 or redis.call('ZCOUNT', dead_key, '-inf', '(' .. after_score)
end
local ids = redis.call('ZRANGE', dead_key, from, from + limit - 1)
local letters = {}
local page_size = FIRST_PAGE_SIZE
while #letters < #ids and bytes_left > 0 do
  local page = redis.call('HMGET', letters_key, unpack(ids, #letters + 1, math.min(#ids, #letters + page_size)))
  local largest_bytes = 1
  for _, letter in ipairs(page) do
    if bytes_left > 0 then
      letters[#letters + 1] = letter
      bytes_left = bytes_left - #letter
      largest_bytes = math.max(largest_bytes, #letter)
    end
  end
  page_size = math.ceil(bytes_left / largest_bytes)
end
return { 'letters', ids, letters }
