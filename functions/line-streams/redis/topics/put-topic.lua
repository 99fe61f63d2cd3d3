#!lua flags=allow-key-locking
-- Creates a topic or updates its limits. Its partition count never changes.
--
-- KEYS[1]     operation (string): the result of this call
-- KEYS[2]     topics (set, no TTL): the tenant's topics
-- KEYS[3]     names (sorted set, no TTL): the same names, for list-topics.lua
-- KEYS[4..5]  delayed, messages; see ../delayed/append-due.lua. A deleted topic may have left them behind
-- KEYS[6]     topic (hash, no TTL): `config`, and `g <group>` for each group
-- KEYS[7..]   marks (hashes, no TTL), one per partition: a copy of `config` for producers. The first also has
--             `defined`, `declared`, `history` and `owned`
-- ARGV[1]     topic name
-- ARGV[2]     revision, chosen by the caller
-- ARGV[3]     number of partitions
-- ARGV[4]     limits: the topic's maximum length and retention
-- ARGV[5]     expires_at_ms: deadline after which the call is rejected
-- ARGV[6]     result_until_ms: when the stored result expires
-- ARGV[7]     topics_max
-- ARGV[8]     'keep' to leave an existing topic unchanged; 'limits' to accept a different partition count, provided
--             that the limits are unchanged; 'release' to replace only limits that a push consumer owns
-- ARGV[9]     revision of a declaration, which is 0 if it names none, or '' for an operator's change
-- ARGV[10]    '1' for the declaration of a push consumer
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs', revision of its definition or 0, replacements, config } or
--   { 'too_many' }; or, without any change, { 'expired', now }.
-- Retry: returns the stored result, so a late duplicate does not undo a later change.
--
-- Needs from clock.lua: now_ms
-- Needs from definition.lua: apply_definition, is_superseded, read_definition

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
local request = { settings = limits, revision = ARGV[9] ~= '' and ARGV[9], is_own = ARGV[10] == '1' }

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (%d+) (.*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local config = redis.call('HGET', topic_key, 'config')
local stored = config and read_definition(first_mark_key) or { revision = request.revision or '0' }
local result, fields, replacements = 'unchanged', {}, 0
local has_applied = true
if config then
  local head, old_partitions, old_limits = string.match(config, '^(1 %S+ %S+) (%S+) (.*)$')
  local is_kept = mode == 'keep' or mode == 'release' and not stored.owned or is_superseded(stored, request)
  -- A sender that declares no limits removes only those of a sender, not those of a push consumer or an operator.
  if request.revision and limits == '- -' and mode ~= 'release' then
    local is_from_operator = not stored.declared and stored.revision == '0' and old_limits ~= limits
    has_applied = not (stored.owned or is_from_operator)
  end
  local revision_before = stored.revision
  local new_limits = old_limits
  if has_applied and not is_kept then
    new_limits, fields, replacements = apply_definition(stored, old_limits, request, now)
  end
  if is_kept then
    has_applied = false
  elseif old_partitions ~= partitions and (mode ~= 'limits' or new_limits ~= old_limits) then
    result, fields, replacements, has_applied = 'differs', {}, 0, false
    stored.revision = revision_before
  elseif new_limits ~= old_limits then
    result, config = 'changed', table.concat({ head, old_partitions, new_limits }, ' ')
  end
elseif redis.call('SCARD', topics_key) >= topics_max then
  return { 'too_many', '' }
else
  result, config = 'created', table.concat({ '1', revision, string.format('%.0f', now), partitions, limits }, ' ')
  fields = request.revision and { 'defined', request.revision, 'declared', limits } or {}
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
-- Written after the limits: if only the declaration were stored, a retry would take the old ones for an operator's.
if #fields > 0 then
  redis.call('HSET', first_mark_key, unpack(fields))
end
-- A sender that declares limits relies on them, so they are no longer the push consumer's to remove.
if has_applied and request.is_own and not stored.owned then
  redis.call('HSET', first_mark_key, 'owned', 1)
elseif has_applied and request.revision and not request.is_own and stored.owned then
  redis.call('HDEL', first_mark_key, 'owned')
end
local reply = { result, stored.revision, string.format('%d', replacements), config }
redis.pcall('SET', operation_key, table.concat(reply, ' '), 'PXAT', result_until_ms)
return reply
