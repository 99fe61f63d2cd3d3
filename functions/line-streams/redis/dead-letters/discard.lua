#!lua flags=allow-key-locking
-- Deletes dead letters permanently.
--
-- KEYS[1]    operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]    group (hash): the group's config and consumers
-- KEYS[3]    dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[4]    letters (hash): the dead letters by id, see add.lua
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    'all' or 'some'
-- ARGV[5..]  with 'some': ids of the dead letters to delete
--
-- Returns { 'discarded', number that existed }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local group_key = KEYS[2]
local dead_key = KEYS[3]
local letters_key = KEYS[4]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local scope = ARGV[4]

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local recorded = redis.call('GET', operation_key)
if recorded then
  return { 'discarded', recorded }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local discarded
if scope == 'all' then
  discarded = redis.call('HLEN', letters_key)
  redis.call('UNLINK', dead_key, letters_key)
else
  discarded = redis.call('HDEL', letters_key, unpack(ARGV, 5))
  redis.call('ZREM', dead_key, unpack(ARGV, 5))
end
-- pcall: deleting must succeed even if Redis is out of memory
redis.pcall('SET', operation_key, discarded, 'PXAT', result_until_ms)
return { 'discarded', discarded }
