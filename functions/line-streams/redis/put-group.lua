#!lua flags=allow-key-locking
-- Creates a group on every partition of a topic, or updates its settings. Its start position never changes.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topic (hash): the topic's config and groups
-- KEYS[3]    group (hash): the group's config and consumers
-- KEYS[4]    delayed (sorted set): ids of the delayed messages, by due time
-- KEYS[5]    messages (hash): the delayed messages by id, see delayed/append-due.lua
-- KEYS[6..]  the partitions' streams. If ARGV[11] is not 0, `due` and `held` of each partition follow
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    revision, chosen by the caller
-- ARGV[4]    number of partitions
-- ARGV[5]    definition: the start position (`from`), then the mutable settings
-- ARGV[6]    stream id to start after
-- ARGV[7]    expires_at_ms: deadline after which the call is rejected
-- ARGV[8]    result_until_ms: when the stored result expires
-- ARGV[9]    groups_max
-- ARGV[10]   revision of the definition, or 0 to neither compare nor change the stored one
-- ARGV[11]   original creation time of a restored group that starts from `latest`, or 0. A group that was created later
--            is recreated, keeping only its dead letters
-- ARGV[12]   'keep' to leave an existing group unchanged
-- ARGV[13]   '1' if the call may end before it creates the group, when the budget does not cover the delayed messages
--            that are due
-- ARGV[14]   '1' to count the topic's messages if the group is created
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0, config,
--   counted messages }, { 'too_many' } or { 'cut_short' }; or, without any change, { 'stale', topic } or
--   { 'expired', now }.
-- Retry: returns the stored result. It neither recreates a deleted group nor undoes a later change.
--
-- Needs from clock.lua: now_ms
-- Needs from budget.lua: has_budget
-- Needs from append-due.lua: append_due

local operation_key = KEYS[1]
local topic_key = KEYS[2]
local group_key = KEYS[3]
local delayed_key = KEYS[4]
local messages_key = KEYS[5]
local cached_config = ARGV[1]
local group_name = ARGV[2]
local revision = ARGV[3]
local partitions = ARGV[4]
local definition = ARGV[5]
local start_id = ARGV[6]
local expires_at_ms = tonumber(ARGV[7])
local result_until_ms = ARGV[8]
local groups_max = tonumber(ARGV[9])
local requested_text = ARGV[10]
local requested_revision = tonumber(requested_text)
local restored_at_ms = tonumber(ARGV[11])
local keeps_existing = ARGV[12] == 'keep'
local may_end_early = ARGV[13] == '1'
local counts_messages = ARGV[14] == '1'
local last_stream = 5 + partitions

local function reply_with(result, defined_revision, config)
  local length = 0
  for i = 6, counts_messages and result == 'created' and last_stream or 0 do
    length = length + redis.call('XLEN', KEYS[i])
  end
  return { result, defined_revision, config, length }
end

local recorded = redis.call('GET', operation_key)
if recorded then
  return reply_with(string.match(recorded, '^(%S+) (%d+) (.*)$'))
end
local topic = redis.call('HGET', topic_key, 'config')
if topic ~= cached_config then
  return { 'stale', topic }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local old_config, old_revision = unpack(redis.call('HMGET', group_key, 'config', 'defined'))
local result = 'created'
local config = old_config
local defined_revision = old_config and old_revision or '0'
local is_newer = requested_revision > tonumber(defined_revision)
local new_revision = is_newer and requested_text or defined_revision
if
  restored_at_ms > 0
  and not keeps_existing
  and tonumber(string.match(config or '', '^1 %S+ (%d+) %S+ latest ') or 0) > restored_at_ms
then
  for i = 6, last_stream do
    redis.call('XGROUP', 'DESTROY', KEYS[i], group_name)
  end
  redis.call('UNLINK', group_key, unpack(KEYS, last_stream + 1))
  config = nil
end
if config then
  local head, from, settings = string.match(config, '^(1 %S+ %S+ %S+) (%S+) (.*)$')
  if keeps_existing or requested_revision > 0 and requested_revision < tonumber(defined_revision) then
    result, new_revision = 'unchanged', defined_revision
  elseif from ~= string.match(definition, '^%S+') then
    result, new_revision = 'differs', defined_revision
  elseif from .. ' ' .. settings == definition then
    result = 'unchanged'
    if is_newer then
      redis.call('HSET', group_key, 'defined', new_revision)
    end
  elseif requested_revision > 0 and not is_newer then
    result = 'same_revision'
  else
    result, config = 'changed', head .. ' ' .. definition
    redis.call('HSET', topic_key, 'g ' .. group_name, config)
    redis.call('HSET', group_key, 'config', config, 'defined', new_revision)
    redis.call('HDEL', group_key, 'quiet') -- with a shorter visibility, messages can be due earlier; see poll.lua
  end
elseif not old_config and redis.call('HLEN', topic_key) > groups_max then
  return { 'too_many', '' }
else
  config = table.concat(
    { '1', revision, string.format('%.0f', restored_at_ms > 0 and restored_at_ms or now), partitions, definition },
    ' '
  )
  -- Append the delayed messages that are already due, because they predate the group, and find when the next is due.
  local delayed_ms, rejection
  for _ = 1, 10 do
    local streams = {}
    for i = 6, last_stream do
      streams[tostring(i - 6)] = KEYS[i]
    end
    delayed_ms = append_due(delayed_key, messages_key, streams, last_stream - 5, now)
    if delayed_ms > now or not has_budget() then
      break
    end
  end
  if may_end_early and delayed_ms <= now and not has_budget() then
    return { 'cut_short' }
  end
  for i = 6, last_stream do
    local created = rejection or redis.pcall('XGROUP', 'CREATE', KEYS[i], group_name, start_id, 'MKSTREAM')
    -- The stream may already have the group: format 1 can hold one whose creation ran out of memory.
    if string.find(created.err or '', 'BUSYGROUP', 1, true) then
      created = redis.pcall('XGROUP', 'SETID', KEYS[i], group_name, start_id)
    end
    rejection = created.err and created
  end
  local fields = { 'config', config, 'defined', new_revision, 'delayed', string.format('%.0f', delayed_ms) }
  -- Returns the error if the write failed.
  local function try_hset(...)
    local reply = redis.pcall('HSET', ...)
    return type(reply) == 'table' and reply
  end
  rejection = rejection or try_hset(topic_key, 'g ' .. group_name, config) or try_hset(group_key, unpack(fields))
  if rejection then
    -- The store is full. Roll back, because a group left on a stream would block trimming.
    redis.call('HDEL', topic_key, 'g ' .. group_name)
    for i = 6, last_stream do
      if redis.call('EXISTS', KEYS[i]) == 1 then
        redis.call('XGROUP', 'DESTROY', KEYS[i], group_name)
      end
    end
    return redis.error_reply('OOM ' .. rejection.err)
  end
end
redis.pcall('SET', operation_key, result .. ' ' .. new_revision .. ' ' .. config, 'PXAT', result_until_ms)
return reply_with(result, new_revision, config)
