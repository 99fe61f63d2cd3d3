#!lua flags=no-writes,allow-key-locking
-- Reads dead letters, oldest message first, after a cursor. The letter at the cursor may be gone by now.
--
-- KEYS[1]  group (hash): the group's config and consumers
-- KEYS[2]  dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[3]  letters (hash): the dead letters by id, see add.lua
-- ARGV[1]  group config as cached by the Worker
-- ARGV[2]  limit: maximum number of results
-- ARGV[3]  id to continue after, or ''
-- ARGV[4]  its score in `dead`, or ''
--
-- Returns { 'letters', { id, letter, ... } } or { 'stale', group }.
-- Retry: safe, read-only.

local group_key = KEYS[1]
local dead_key = KEYS[2]
local letters_key = KEYS[3]
local cached_config = ARGV[1]
local limit = ARGV[2]
local after_id = ARGV[3]
local after_score = ARGV[4]

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local from = 0
if after_id ~= '' then
  local rank = redis.call('ZRANK', dead_key, after_id)
  from = rank and rank + 1 or redis.call('ZCOUNT', dead_key, '-inf', '(' .. after_score)
end
local ids = redis.call('ZRANGE', dead_key, from, from + limit - 1)
local rows = {}
local letters = #ids > 0 and redis.call('HMGET', letters_key, unpack(ids)) or {}
for n, id in ipairs(ids) do
  rows[2 * n - 1], rows[2 * n] = id, letters[n]
end
return { 'letters', rows }
