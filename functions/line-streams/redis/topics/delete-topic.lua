#!lua flags=allow-key-locking
-- Deletes a topic and all its messages, provided that it has no groups.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topics (set): the names of the tenant's topics
-- KEYS[3]    names (sorted set): the same names, in order
-- KEYS[4]    topic (hash): the topic's config and groups
-- KEYS[5..]  all other keys of the topic
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    topic name
-- ARGV[3]    expires_at_ms: deadline after which the call is rejected
-- ARGV[4]    result_until_ms: when the stored result expires
--
-- Returns { 'deleted' }; or, without any change, { 'has_groups' }, { 'stale', topic } or { 'expired', now }.
-- Retry: returns the stored result and does not delete a newer topic.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local topics_key = KEYS[2]
local names_key = KEYS[3]
local topic_key = KEYS[4]
local cached_config = ARGV[1]
local topic_name = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local result_until_ms = ARGV[4]

if redis.call('EXISTS', operation_key) == 1 then
  return { 'deleted' }
end
local config = redis.call('HGET', topic_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
if redis.call('HLEN', topic_key) > 1 then
  return { 'has_groups' }
end

redis.call('SREM', topics_key, topic_name)
redis.call('ZREM', names_key, topic_name)
for i = 4, #KEYS do
  redis.call('UNLINK', KEYS[i])
end
-- pcall: deleting must succeed even if Redis is out of memory
redis.pcall('SET', operation_key, '1', 'PXAT', result_until_ms)
return { 'deleted' }
