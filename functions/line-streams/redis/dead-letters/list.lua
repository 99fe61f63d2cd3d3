#!lua flags=no-writes,allow-key-locking
-- Reads dead letters, oldest message first, after a cursor. The letter at the cursor may be gone by now.
--
-- KEYS[1]  group
-- KEYS[2]  dead
-- KEYS[3]  letters, see poll.lua
-- ARGV[1]  group config as cached by the Worker
-- ARGV[2]  limit
-- ARGV[3]  id to continue after, or ''
-- ARGV[4]  its score in `dead`, or ''
--
-- Returns { 'letters', { id, letter, ... } } or { 'stale', group }.
-- Retry: safe, read-only.

local config = redis.call('HGET', KEYS[1], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local from = 0
if ARGV[3] ~= '' then
  local rank = redis.call('ZRANK', KEYS[2], ARGV[3])
  from = rank and rank + 1 or redis.call('ZCOUNT', KEYS[2], '-inf', '(' .. ARGV[4])
end
local ids = redis.call('ZRANGE', KEYS[2], from, from + ARGV[2] - 1)
local out = {}
local letters = #ids > 0 and redis.call('HMGET', KEYS[3], unpack(ids)) or {}
for n, id in ipairs(ids) do
  out[2 * n - 1], out[2 * n] = id, letters[n]
end
return { 'letters', out }
