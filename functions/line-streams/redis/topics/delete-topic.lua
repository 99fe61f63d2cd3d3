#!lua flags=allow-key-locking
-- Deletes a topic and all its messages, provided that it has no groups.
--
-- KEYS[1]    operation
-- KEYS[2]    topics
-- KEYS[3]    names, see put-topic.lua
-- KEYS[4]    topic
-- KEYS[5..]  all other keys of the topic
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    topic name
-- ARGV[3]    expires_at_ms
-- ARGV[4]    answer_until_ms
--
-- Returns { 'deleted' }; or, without any change, { 'has_groups' }, { 'stale', topic } or { 'expired', now }.
-- Retry: returns the stored result and does not delete a newer topic.

if redis.call('EXISTS', KEYS[1]) == 1 then
  return { 'deleted' }
end
local config = redis.call('HGET', KEYS[4], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[3]) then
  return { 'expired', now }
end
if redis.call('HLEN', KEYS[4]) > 1 then
  return { 'has_groups' }
end

redis.call('SREM', KEYS[2], ARGV[2])
redis.call('ZREM', KEYS[3], ARGV[2])
for i = 4, #KEYS do
  redis.call('UNLINK', KEYS[i])
end
redis.pcall('SET', KEYS[1], '1', 'PXAT', ARGV[4]) -- a full store still deletes
return { 'deleted' }
