#!lua flags=allow-key-locking
-- Creates a group on every partition of a topic, or updates its settings. A push consumer's group starts again if it is
-- retired or has predecessors, and keeps only its dead letters. Otherwise, its start position never changes. Any other
-- call puts a retired group back into use where it has stopped.
--
-- KEYS[1]    operation (string): the result of this call
-- KEYS[2]    topic (hash): the topic's config and groups
-- KEYS[3]    group (hash): the group's config and consumers
-- KEYS[4]    delayed (sorted set): ids of the delayed messages, by due time
-- KEYS[5]    messages (hash): the delayed messages by id, see delayed/append-due.lua
-- KEYS[6..]  the partitions' streams, then their marks. With ARGV[11] or 'own', `due` and `held` of each partition
--            follow. Then come those of each predecessor, and its hash
-- ARGV[1]    topic config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    revision, chosen by the caller
-- ARGV[4]    number of partitions
-- ARGV[5]    definition: the start position (`from`), then the mutable settings
-- ARGV[6]    stream id to start after
-- ARGV[7]    expires_at_ms: deadline after which the call is rejected
-- ARGV[8]    result_until_ms: when the stored result expires
-- ARGV[9]    groups_max
-- ARGV[10]   revision of a declaration, which is 0 if it names none, or '' for an operator's change
-- ARGV[11]   original creation time of a restored group that starts from `latest`, or 0. A group that was created later
--            is recreated, keeping only its dead letters
-- ARGV[12]   'keep' to leave an existing group unchanged; 'own' for the declaration of a push consumer, which
--            accepts any start position
-- ARGV[13]   '1' if the call may end before it creates the group, when the budget does not cover the delayed messages
--            that are due
-- ARGV[14]   the consumer that gets the predecessors' pending messages
-- ARGV[15]   '1' to start after ARGV[6] in spite of predecessors
-- ARGV[16..] predecessors: the groups whose position, pending messages and pause the group copies, perhaps with itself
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs', revision of its definition or 0, replacements, 1 if it has
--   inherited a pause or else 0, config }, { 'too_many' } or { 'cut_short' }; or, without any change,
--   { 'stale', topic } or { 'expired', now }.
-- Retry: returns the stored result. It neither recreates a deleted group nor undoes a later change.
--
-- Needs from clock.lua: now_ms
-- Needs from budget.lua: has_budget
-- Needs from append-due.lua: append_due
-- Needs from definition.lua: apply_definition, is_superseded, read_definition
-- Needs from group-lists.lua: add_revisions, update_group_lists
-- Needs from inherit.lua: read_progress, write_progress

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
local declared_revision = ARGV[10] ~= '' and ARGV[10]
local restored_at_ms = tonumber(ARGV[11])
local keeps_existing = ARGV[12] == 'keep'
local is_own = ARGV[12] == 'own'
local may_end_early = ARGV[13] == '1'
local heir = ARGV[14]
local rereads = ARGV[15] == '1'
local last_stream = 5 + partitions
local last_mark = last_stream + partitions

-- The keys of a group's pending messages in the partition of KEYS[i]. Those of its first partition are at `first_at`.
local function in_partition(name, first_at, i)
  local at = first_at + 2 * (i - 6)
  return { name = name, due_key = KEYS[at], held_key = KEYS[at + 1] }
end

-- Reads the predecessors that still exist. Returns their `progress` by the stream's index in KEYS, unless the group
-- starts after start_id, and the `fields` that they add to its hash. A pause by its own name comes before theirs.
local function read_inheritance()
  local paused_at_ms, is_inherited, revisions =
    unpack(redis.call('HMGET', group_key, 'paused', 'pause_inherited', 'inherited'))
  local has_own_pause = paused_at_ms and not is_inherited
  paused_at_ms = has_own_pause and paused_at_ms
  local sources = {}
  for at = 16, #ARGV do
    local first_at = last_mark + 2 * partitions + (at - 16) * (2 * partitions + 1) + 1
    local config, paused, inherited =
      unpack(redis.call('HMGET', KEYS[first_at + 2 * partitions], 'config', 'paused', 'inherited'))
    if config then
      sources[#sources + 1] = { name = ARGV[at], first_at = first_at }
      paused_at_ms = paused_at_ms or paused
      revisions = add_revisions(revisions, config, inherited)
    end
  end
  local inheritance = { fields = { paused = paused_at_ms, inherited = revisions }, progress = {} }
  inheritance.fields.pause_inherited = paused_at_ms and not has_own_pause and 1
  for i = 6, (rereads or #sources == 0) and 0 or last_stream do
    local groups = {}
    for n, source in ipairs(sources) do
      groups[n] = in_partition(source.name, source.first_at, i)
    end
    inheritance.progress[i] = read_progress(KEYS[i], groups)
  end
  return inheritance
end

-- Adds the entries of `added` that have a value to the arguments of an HSET.
local function add_fields(fields, added)
  for field, value in pairs(added) do
    if value then
      fields[#fields + 1] = field
      fields[#fields + 1] = value
    end
  end
end

-- Writes the inheritance, and adds its part of the group's hash to `fields`.
local function write_inheritance(inheritance, fields, now)
  local count = 0
  for i, progress in pairs(inheritance.progress) do
    count = count + write_progress(KEYS[i], in_partition(group_name, last_mark + 1, i), heir, progress)
  end
  local added = inheritance.fields
  if count > 0 then
    added['c ' .. heir], added['s ' .. heir], added.consumers = count, string.format('%.0f', now), 1
  end
  add_fields(fields, added)
end

-- Deletes all but `fields` from the hash of a group that has started again.
local function forget_consumers(fields)
  local is_kept = {}
  for n = 1, #fields, 2 do
    is_kept[fields[n]] = true
  end
  for _, field in ipairs(redis.call('HKEYS', group_key)) do
    if not is_kept[field] then
      redis.call('HDEL', group_key, field)
    end
  end
end

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (%d+) (%d) (.*)$') }
end
local topic = redis.call('HGET', topic_key, 'config')
if topic ~= cached_config then
  return { 'stale', topic }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local old_config, is_retired = unpack(redis.call('HMGET', group_key, 'config', 'retired'))
local stored = old_config and read_definition(group_key) or { revision = '0' }
local result, replacements = 'created', 0
local config = old_config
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
local restarts = config and is_own and (is_retired or #ARGV > 15)
local has_inherited_pause = false
if config and not restarts then
  local head, settings = string.match(config, '^(1 %S+ %S+ %S+) (.*)$')
  local from = string.match(settings, '^%S+')
  local request = { settings = from .. string.match(definition, ' .*'), revision = declared_revision, is_own = is_own }
  if keeps_existing or is_superseded(stored, request) then
    result = 'unchanged'
  elseif request.settings ~= definition and not is_own then
    result = 'differs'
  else
    local new_settings, fields
    new_settings, fields, replacements = apply_definition(stored, settings, request, now)
    if is_own then -- a handler relies on its order, so an operator cannot change that
      new_settings = string.sub(new_settings, 1, -2) .. string.sub(definition, -1)
    end
    result = new_settings == settings and 'unchanged' or 'changed'
    if result == 'changed' then
      config = head .. ' ' .. new_settings
      redis.call('HSET', topic_key, 'g ' .. group_name, config)
      redis.call('HSET', group_key, 'config', config, unpack(fields))
      redis.call('HDEL', group_key, 'quiet') -- with a shorter visibility, messages can be due earlier; see poll.lua
    elseif #fields > 0 then
      redis.call('HSET', group_key, unpack(fields))
    end
    if is_own and not stored.owned then
      redis.call('HSET', group_key, 'owned', 1)
    end
  end
elseif not old_config and redis.call('HLEN', topic_key) > groups_max then
  return { 'too_many', '' }
else
  local created_ms = string.format('%.0f', restored_at_ms > 0 and restored_at_ms or now)
  -- A group that starts again keeps its revision, which its redriven messages name.
  local head = restarts and string.match(config, '^1 %S+ %S+') or '1 ' .. revision .. ' ' .. created_ms
  config = table.concat({ head, partitions, definition }, ' ')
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
  local inheritance = is_own and (restarts or #ARGV > 15) and read_inheritance()
  if restarts then
    for i = 6, last_stream do
      redis.pcall('XGROUP', 'DESTROY', KEYS[i], group_name)
    end
    redis.call('UNLINK', unpack(KEYS, last_mark + 1, last_mark + 2 * partitions))
  end
  if inheritance and inheritance.progress[6] then
    start_id = '0'
  end
  for i = 6, last_stream do
    local created = rejection or redis.pcall('XGROUP', 'CREATE', KEYS[i], group_name, start_id, 'MKSTREAM')
    -- The stream may already have the group: format 1 can hold one whose creation ran out of memory.
    if string.find(created.err or '', 'BUSYGROUP', 1, true) then
      created = redis.pcall('XGROUP', 'SETID', KEYS[i], group_name, start_id)
    end
    rejection = created.err and created
  end
  stored.revision = declared_revision or stored.revision
  local fields = { 'config', config, 'defined', stored.revision, 'delayed', string.format('%.0f', delayed_ms) }
  add_fields(fields, { declared = declared_revision and definition or stored.declared, owned = is_own and 1 })
  if not rejection and inheritance then
    local is_done, failure = pcall(write_inheritance, inheritance, fields, now)
    has_inherited_pause = inheritance.fields.pause_inherited
    rejection = not is_done and { err = type(failure) == 'table' and failure.err or tostring(failure) }
  end
  -- Returns the error if the write failed.
  local function try_hset(...)
    local reply = redis.pcall('HSET', ...)
    return type(reply) == 'table' and reply
  end
  rejection = rejection or try_hset(topic_key, 'g ' .. group_name, config) or try_hset(group_key, unpack(fields))
  if rejection and restarts then
    -- The store is full. The group stays, with its dead letters, and the next call starts it again.
    return redis.error_reply('OOM ' .. rejection.err)
  elseif rejection then
    -- The store is full. Roll back, because a group left on a stream would block trimming.
    redis.call('HDEL', topic_key, 'g ' .. group_name)
    for i = 6, last_stream do
      if redis.call('EXISTS', KEYS[i]) == 1 then
        redis.call('XGROUP', 'DESTROY', KEYS[i], group_name)
      end
    end
    if inheritance then
      redis.call('UNLINK', unpack(KEYS, last_mark + 1, last_mark + 2 * partitions))
    end
    return redis.error_reply('OOM ' .. rejection.err)
  end
  if restarts then
    forget_consumers(fields)
  end
end
local lists = { pushed = is_own or nil, ordered = string.sub(config, -1) == '1', retired = false }
update_group_lists(redis.call, { unpack(KEYS, last_stream + 1, last_mark) }, group_name, lists)
if is_retired then
  redis.call('HSET', topic_key, 'g ' .. group_name, config)
  redis.call('HDEL', group_key, 'retired')
end
local reply = { result, stored.revision, string.format('%d', replacements), has_inherited_pause and '1' or '0', config }
redis.pcall('SET', operation_key, table.concat(reply, ' '), 'PXAT', result_until_ms)
return reply
