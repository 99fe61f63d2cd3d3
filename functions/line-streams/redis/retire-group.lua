#!lua flags=allow-key-locking
-- Retires a group whose successors have taken over its work, so that it no longer keeps messages from being trimmed.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topic (hash): the topic's config and groups
-- KEYS[3]    group (hash): the group's config and consumers
-- KEYS[4..]  the hash of each successor, then the marks
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    expires_at_ms: deadline after which the call is rejected
-- ARGV[4]    result_until_ms: when the stored result expires
-- ARGV[5]    the name of a push consumer, to which it may append a number
-- ARGV[6..]  the names of the successors
--
-- Returns { 'retired' }; or, without any change, { 'needed' } if the group has external consumers or a successor is
--   missing or retired itself, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result, and does not retire a group that has returned since.
--
-- Needs from clock.lua: now_ms
-- Needs from group-lists.lua: RETIRED, add_revisions, update_group_lists

local operation_key = KEYS[1]
local topic_key = KEYS[2]
local group_key = KEYS[3]
local cached_config = ARGV[1]
local group_name = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local result_until_ms = ARGV[4]
local push_consumer = ARGV[5]
local successors = { unpack(ARGV, 6) }

if redis.call('EXISTS', operation_key) == 1 then
  return { 'retired' }
end
local config, inherited, paused_at_ms = unpack(redis.call('HMGET', group_key, 'config', 'inherited', 'paused'))
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
for _, successor in ipairs(successors) do
  if (redis.call('HGET', topic_key, 'g ' .. successor) or RETIRED) == RETIRED then
    return { 'needed' }
  end
end
for _, field in ipairs(redis.call('HKEYS', group_key)) do
  local consumer = string.match(field, '^s (.*)$')
  if consumer and string.gsub(consumer, '%-%d+$', '') ~= push_consumer then
    return { 'needed' }
  end
end

for n = 1, #successors do
  local successor_key = KEYS[3 + n]
  local revisions = add_revisions(redis.call('HGET', successor_key, 'inherited'), config, inherited)
  redis.call('HSET', successor_key, 'inherited', revisions)
end
-- The pause is now the successors'. If the group returns, it gets theirs.
if paused_at_ms then
  redis.call('HSET', group_key, 'pause_inherited', 1)
end
-- Written first, because a group that producers ignore must deliver nothing.
redis.call('HSET', group_key, 'retired', 1)
redis.call('HSET', topic_key, 'g ' .. group_name, RETIRED)
local lists = { pushed = false, ordered = false, retired = true }
update_group_lists(redis.call, { unpack(KEYS, 4 + #successors) }, group_name, lists)
redis.pcall('SET', operation_key, '1', 'PXAT', result_until_ms)
return { 'retired' }
