#!lua flags=allow-key-locking
-- Creates a topic or updates its limits. Its partition count never changes.
--
-- KEYS[1]     operation (string): the result of this call
-- KEYS[2]     topics (set, no TTL): the tenant's topics
-- KEYS[3]     names (sorted set, no TTL): the same names, for list-topics.lua
-- KEYS[4..5]  delayed, messages; see ../delayed/append-due.lua. A deleted topic may have left them behind
-- KEYS[6]     topic (hash, no TTL): `config`, and `g <group>` for each group
-- KEYS[7..]   marks (hashes, no TTL), one per partition: a copy of `config` for producers. The first also has
--             `defined`, `declared` and `owned`
-- ARGV[1]     topic name
-- ARGV[2]     revision, chosen by the caller
-- ARGV[3]     number of partitions
-- ARGV[4]     limits: the topic's maximum length and retention
-- ARGV[5]     expires_at_ms: deadline after which the call is rejected
-- ARGV[6]     result_until_ms: when the stored result expires
-- ARGV[7]     topics_max
-- ARGV[8]     'keep' to leave an existing topic unchanged; 'limits' to accept a different partition count, provided
--             that the limits are unchanged; 'release' to replace only limits that a push consumer owns
-- ARGV[9]     revision of the definition, or 0 to neither compare nor change the stored one
-- ARGV[10]    '1' for a push consumer, whose limits and revision always replace the stored ones
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0,
--   config } or { 'too_many' }; or, without any change, { 'expired', now }.
-- Retry: returns the stored result, so a late duplicate does not undo a later change.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local topics_key = KEYS[2]
local names_key = KEYS[3]
local delayed_key = KEYS[4]
local messages_key = KEYS[5]
local topic_key = KEYS[6]
local first_mark_key = KEYS[7]
local topic_name = ARGV[1]
local revision = ARGV[2]
local partitions = ARGV[3]
local limits = ARGV[4]
local expires_at_ms = tonumber(ARGV[5])
local result_until_ms = ARGV[6]
local topics_max = tonumber(ARGV[7])
local mode = ARGV[8]
local requested_text = ARGV[9]
local requested_revision = tonumber(requested_text)
local is_own = ARGV[10] == '1'

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (.*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local config = redis.call('HGET', topic_key, 'config')
local defined = config and redis.call('HMGET', first_mark_key, 'defined', 'declared', 'owned') or {}
local defined_revision = defined[1] or '0'
local declared = defined[2] or ''
local was_owned = defined[3]
if mode == 'release' and not was_owned then
  mode = 'keep'
end
local is_newer = is_own or mode == 'release' or requested_revision > tonumber(defined_revision)
local result = 'unchanged'
if config then
  local head, old_partitions, old_limits = string.match(config, '^(1 %S+ %S+) (%S+) (.*)$')
  -- Removing limits takes a higher revision, so a first one without limits leaves them, their revision and their owner.
  if requested_revision == 1 and limits == '- -' and old_limits ~= limits then
    limits, is_newer, was_owned = old_limits, false, false
  elseif requested_revision == 1 and defined_revision == '1' and old_limits == '- -' and declared == '' then
    -- Nor does it block limits that arrive after it, unless the topic retains all messages (topic-config.ts).
    is_newer = is_newer or string.sub(head, 3, 3) == '.'
  end
  if mode == 'keep' or not is_newer and requested_revision > 0 and requested_revision < tonumber(defined_revision) then
    result = 'unchanged'
  elseif old_partitions ~= partitions and (mode ~= 'limits' or old_limits ~= limits) then
    result = 'differs'
  elseif old_limits ~= limits and requested_revision > 0 and not is_newer then
    result = declared == limits and 'unchanged' or 'same_revision'
  elseif old_limits ~= limits then
    if requested_revision == 0 and defined_revision ~= '0' and declared == '' then
      redis.call('HSET', first_mark_key, 'declared', old_limits)
    end
    result, config = 'changed', table.concat({ head, old_partitions, limits }, ' ')
  end
elseif redis.call('SCARD', topics_key) >= topics_max then
  return { 'too_many', '' }
else
  result, config = 'created', table.concat({ '1', revision, string.format('%.0f', now), partitions, limits }, ' ')
end
if result == 'created' then
  redis.call('UNLINK', delayed_key, messages_key)
end
-- The topic is written after its marks, so if a full store rejects one of them, the next call finishes the job.
if result == 'created' or result == 'changed' then
  for i = #KEYS, 6, -1 do
    redis.call('HSET', KEYS[i], 'config', config)
  end
end
if result == 'created' then
  redis.pcall('SADD', topics_key, topic_name)
  redis.pcall('ZADD', names_key, 0, topic_name)
end
-- Written after the limits: if only the revision were stored, a retry would be rejected.
if is_newer and result ~= 'differs' then
  redis.call('HSET', first_mark_key, 'defined', requested_text, 'declared', '')
  defined_revision = requested_text
end
-- A caller that stores the same limits also relies on them, so they are no longer the push consumer's to remove.
if is_own and result ~= 'differs' then
  redis.call('HSET', first_mark_key, 'owned', 1)
elseif was_owned and mode ~= 'keep' and (result == 'changed' or result == 'unchanged') then
  redis.call('HDEL', first_mark_key, 'owned')
end
redis.pcall('SET', operation_key, result .. ' ' .. defined_revision .. ' ' .. config, 'PXAT', result_until_ms)
return { result, defined_revision, config }
