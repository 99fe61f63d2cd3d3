#!lua flags=allow-key-locking
-- Creates a group on every partition of a topic, or updates its settings. Its start position never changes.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topic (hash): the topic's config and groups
-- KEYS[3]    group (hash): the group's config and consumers
-- KEYS[4]    delayed (sorted set): ids of the delayed messages, by due time
-- KEYS[5]    messages (hash): the delayed messages by id, see delayed/append-due.lua
-- KEYS[6..]  the partitions' streams, then their marks. With ARGV[11] or ARGV[14], `due` and `held` of each partition
--            follow. With ARGV[14], so do those of that group, and its hash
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
-- ARGV[12]   'keep' to leave an existing group unchanged; 'own' for a push consumer, whose settings and revision always
--            replace the stored ones, apart from the start position
-- ARGV[13]   '1' if the call may end before it creates the group, when the budget does not cover the delayed messages
--            that are due
-- ARGV[14]   the group whose position, pending messages and pause a new group takes over, or ''
-- ARGV[15]   the consumer that gets those messages
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0,
--   config }, { 'too_many' } or { 'cut_short' }; or, without any change, { 'stale', topic } or
--   { 'expired', now }.
-- Retry: returns the stored result. It neither recreates a deleted group nor undoes a later change.
--
-- Needs from clock.lua: now_ms
-- Needs from budget.lua: has_budget
-- Needs from append-due.lua: append_due
-- Needs from group-lists.lua: update_group_lists
-- Needs from inherit.lua: inherit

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
local is_own = ARGV[12] == 'own'
local may_end_early = ARGV[13] == '1'
local predecessor = ARGV[14]
local heir = ARGV[15]
local last_stream = 5 + partitions
local last_mark = last_stream + partitions

-- Adds the pause, and the consumer that holds the inherited messages, to the `fields` of the new group's hash.
local function inherit_all(fields, now)
  local count = 0
  for i = 6, last_stream do
    local new_at = last_mark + 2 * (i - 6) + 1
    local old_at = new_at + 2 * partitions
    count = count
      + inherit(
        { name = predecessor, stream_key = KEYS[i], due_key = KEYS[old_at], held_key = KEYS[old_at + 1] },
        { name = group_name, heir = heir, stream_key = KEYS[i], due_key = KEYS[new_at], held_key = KEYS[new_at + 1] }
      )
  end
  local paused_at_ms = redis.call('HGET', KEYS[#KEYS], 'paused')
  local inherited = { 'c ' .. heir, count, 's ' .. heir, string.format('%.0f', now), 'consumers', 1 }
  if paused_at_ms then
    inherited[7], inherited[8] = 'paused', paused_at_ms
  end
  for _, value in ipairs(inherited) do
    fields[#fields + 1] = value
  end
end

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (.*)$') }
end
local topic = redis.call('HGET', topic_key, 'config')
if topic ~= cached_config then
  return { 'stale', topic }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local old_config, old_revision, old_declared = unpack(redis.call('HMGET', group_key, 'config', 'defined', 'declared'))
local result = 'created'
local config = old_config
local defined_revision = old_config and old_revision or '0'
local is_newer = is_own or requested_revision > tonumber(defined_revision)
local new_revision = is_newer and requested_text or defined_revision
if
  restored_at_ms > 0
  and not keeps_existing
  and tonumber(string.match(config or '', '^1 %S+ (%d+) %S+ latest ') or 0) > restored_at_ms
then
  for i = 6, last_stream do
    redis.call('XGROUP', 'DESTROY', KEYS[i], group_name)
  end
  redis.call('UNLINK', group_key, unpack(KEYS, last_mark + 1))
  config = nil
end
if config then
  local head, from, settings = string.match(config, '^(1 %S+ %S+ %S+) (%S+) (.*)$')
  local declared = not is_newer and old_declared or ''
  if is_own then
    definition = from .. string.match(definition, ' .*')
  end
  if keeps_existing or not is_newer and requested_revision > 0 and requested_revision < tonumber(defined_revision) then
    result, new_revision = 'unchanged', defined_revision
  elseif from ~= string.match(definition, '^%S+') then
    result, new_revision = 'differs', defined_revision
  elseif from .. ' ' .. settings == definition then
    result = 'unchanged'
    if is_newer then
      redis.call('HSET', group_key, 'defined', new_revision, 'declared', '')
    end
  elseif requested_revision > 0 and not is_newer then
    result = declared == definition and 'unchanged' or 'same_revision'
  else
    if declared == '' and requested_revision == 0 and defined_revision ~= '0' then
      declared = from .. ' ' .. settings
    end
    result, config = 'changed', head .. ' ' .. definition
    redis.call('HSET', topic_key, 'g ' .. group_name, config)
    redis.call('HSET', group_key, 'config', config, 'defined', new_revision, 'declared', declared)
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
  if not rejection and predecessor ~= '' and redis.call('HEXISTS', topic_key, 'g ' .. predecessor) == 1 then
    local is_done, failure = pcall(inherit_all, fields, now)
    rejection = not is_done and { err = type(failure) == 'table' and failure.err or tostring(failure) }
  end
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
    if predecessor ~= '' then
      redis.call('UNLINK', unpack(KEYS, last_mark + 1, last_mark + 2 * partitions))
    end
    return redis.error_reply('OOM ' .. rejection.err)
  end
end
local lists = { pushed = is_own or nil, ordered = string.sub(config, -1) == '1' }
update_group_lists(redis.call, { unpack(KEYS, last_stream + 1, last_mark) }, group_name, lists)
redis.pcall('SET', operation_key, result .. ' ' .. new_revision .. ' ' .. config, 'PXAT', result_until_ms)
return { result, new_revision, config }
