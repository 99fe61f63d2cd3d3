#!lua flags=allow-key-locking
-- Deletes dead letters permanently.
--
-- KEYS[1]    operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]    group
-- KEYS[3]    dead
-- KEYS[4]    letters, see poll.lua
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    'all' or 'some'
-- ARGV[5..]  with 'some': their ids
--
-- Returns { 'discarded', number that existed }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.

local config = redis.call('HGET', KEYS[2], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local known = redis.call('GET', KEYS[1])
if known then
  return { 'discarded', known }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end

local discarded
if ARGV[4] == 'all' then
  discarded = redis.call('HLEN', KEYS[4])
  redis.call('UNLINK', KEYS[3], KEYS[4])
else
  discarded = redis.call('HDEL', KEYS[4], unpack(ARGV, 5))
  redis.call('ZREM', KEYS[3], unpack(ARGV, 5))
end
redis.pcall('SET', KEYS[1], discarded, 'PXAT', ARGV[3]) -- a full store still deletes
return { 'discarded', discarded }
