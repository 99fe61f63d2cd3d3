#!lua flags=allow-key-locking
-- Deletes a group with its pending messages and dead letters. The topic keeps its messages.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topic (hash): the topic's config and groups
-- KEYS[3]    group (hash): the group's config and consumers
-- KEYS[4]    dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[5]    letters (hash): the dead letters by id
-- KEYS[6..]  per partition: stream, due (redelivery times), held (latest deliveries). Then the marks
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    expires_at_ms: deadline after which the call is rejected
-- ARGV[4]    result_until_ms: when the stored result expires
--
-- Returns { 'deleted' }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result and does not delete a newer group.
--
-- Needs from clock.lua: now_ms
-- Needs from group-lists.lua: update_group_lists

local operation_key = KEYS[1]
local topic_key = KEYS[2]
local group_key = KEYS[3]
local dead_key = KEYS[4]
local letters_key = KEYS[5]
local cached_config = ARGV[1]
local group_name = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local result_until_ms = ARGV[4]
local first_mark = #KEYS - (#KEYS - 5) / 4 + 1

if redis.call('EXISTS', operation_key) == 1 then
  return { 'deleted' }
end
local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

redis.call('HDEL', topic_key, 'g ' .. group_name)
redis.call('UNLINK', group_key, dead_key, letters_key)
for i = 6, first_mark - 1, 3 do
  if redis.call('EXISTS', KEYS[i]) == 1 then
    redis.call('XGROUP', 'DESTROY', KEYS[i], group_name)
  end
  redis.call('UNLINK', KEYS[i + 1], KEYS[i + 2])
end
-- pcall: deleting must succeed even if Redis is out of memory
local lists = { pushed = false, ordered = false, retired = false }
update_group_lists(redis.pcall, { unpack(KEYS, first_mark) }, group_name, lists)
redis.pcall('SET', operation_key, '1', 'PXAT', result_until_ms)
return { 'deleted' }
