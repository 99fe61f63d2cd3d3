#!lua flags=allow-key-locking
-- Stores a policy. It gets a new revision unless it equals the stored one.
--
-- KEYS[1]  operation (string): the result of this call
-- KEYS[2]  policies (hash, no TTL): name to `<revision> <definition>`, then ` <since>`, and for a quota ` <time zone>`
-- KEYS[3]  revision (string, no TTL): the last revision issued
-- KEYS[4]  former (string): marks that counters of a deleted policy of this name may exist
-- KEYS[5]  defined (hash, no TTL): for a policy that code has declared, name to the revision that it named or 0,
--          `<name> declared` to `<that revision> <that definition>`, and `<name> history`, see replacements.lua
-- ARGV[1]  policy name
-- ARGV[2]  definition: the policy's algorithm and limits
-- ARGV[3]  continuity: the part of the definition that an update must not change, see below
-- ARGV[4]  policies_max
-- ARGV[5]  expires_at_ms: deadline after which the call is rejected
-- ARGV[6]  result_until_ms: when the stored result expires
-- ARGV[7]  time zone of a quota, or ''
-- ARGV[8]  for a declaration its revision, or 0 if it names none; '' for an operator's change
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs', revision of its definition or 0, count of replacements
--   or 0, policy } or { 'too_many' }; or, without any change, { 'expired', now }.
-- Retry: returns the stored result and does not undo a newer change.
--
-- A policy's continuity is its algorithm, plus `/<window_ms>` unless that is gcra. For a quota it is
-- `quota/<window_ms>/<time zone>`.
--
-- `since` is the revision at which the policy was created, and updates preserve it. Every new gcra policy and quota has
-- it, because levels refer to revisions. For other algorithms it is part of the counter keys, and only a policy that
-- replaces a deleted one of the same name has it.
--
-- An operator's change always applies. A declaration applies if it differs from the last one. If both name a revision,
-- a lower one never applies, and a higher one always does. Older versions stored `declared` only when an operator made
-- a change, so without it, the stored definition counts as declared.
--
-- Needs from clock.lua: now_ms
-- Needs from replacements.lua: count_replacements

local operation_key = KEYS[1]
local policies_key = KEYS[2]
local revision_key = KEYS[3]
local former_key = KEYS[4]
local defined_key = KEYS[5]
local name = ARGV[1]
local definition = ARGV[2]
local continuity = ARGV[3]
local policies_max = tonumber(ARGV[4])
local expires_at_ms = tonumber(ARGV[5])
local result_until_ms = ARGV[6]
local zone = ARGV[7]
local requested_text = ARGV[8]
local is_declaration = requested_text ~= ''
local requested_revision = is_declaration and tonumber(requested_text) or 0

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (%d+) (.*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local declared_field = name .. ' declared'
local history_field = name .. ' history'
local defined = redis.call('HMGET', defined_key, name, declared_field, history_field)
local defined_revision = defined[1] or '0'
local declared = string.match(defined[2] or '', '^' .. defined_revision .. ' (.*)$')
local replacements = 0

-- Without `since`, the new revision takes its place.
local function store_policy(since)
  local revision = string.format('%.0f', redis.call('INCR', revision_key))
  local stored = revision .. ' ' .. definition .. (since or ' ' .. revision) .. (zone ~= '' and ' ' .. zone or '')
  redis.call('HSET', policies_key, name, stored)
  return stored
end

-- Runs after store_policy: if a full store rejects it, a retry can still complete it.
local function store_declaration(...)
  defined_revision = requested_text
  redis.call('HSET', defined_key, name, requested_text, declared_field, requested_text .. ' ' .. definition, ...)
end

local function create()
  if redis.call('HLEN', policies_key) >= policies_max then
    return 'too_many', ''
  end
  if defined[1] or defined[2] or defined[3] then -- left behind by a deleted policy
    redis.call('HDEL', defined_key, name, declared_field, history_field)
    defined_revision = '0'
  end
  local has_since = continuity == 'gcra' or zone ~= '' or redis.call('EXISTS', former_key) == 1
  local policy = store_policy(not has_since and '')
  if is_declaration then
    store_declaration()
  end
  return 'created', policy
end

local function update(policy)
  local stored_revision = tonumber(defined_revision)
  if requested_revision > 0 and requested_revision < stored_revision then
    return 'unchanged', policy
  end
  local old_definition, since, old_zone = string.match(policy, '^%d+ (%S+ %S+ %S+ %S+ %S+ %S+)( ?%d*) ?(%S*)$')
  local algorithm, window_ms = string.match(old_definition, '^%d+ (%S+) %d+ (%d+)')
  local old_continuity = algorithm .. (algorithm == 'gcra' and '' or '/' .. window_ms)
  if old_zone ~= '' then
    old_continuity = 'quota/' .. window_ms .. '/' .. old_zone
  end
  if old_continuity ~= continuity then
    return 'differs', policy
  end
  local last_declared = declared or old_definition
  local is_same = last_declared == definition
  local is_raised = stored_revision > 0 and requested_revision > stored_revision
  if is_declaration and is_same and not is_raised then
    if requested_revision > stored_revision then
      store_declaration()
    elseif not declared then
      redis.pcall('HSET', defined_key, declared_field, defined_revision .. ' ' .. definition)
    end
    return 'unchanged', policy
  end
  local result = old_definition == definition and 'unchanged' or 'changed'
  if result == 'changed' then
    if not is_declaration and stored_revision > 0 and not declared then
      redis.call('HSET', defined_key, declared_field, defined_revision .. ' ' .. old_definition)
    end
    policy = store_policy(since)
  end
  if is_declaration and is_same then
    store_declaration()
  elseif is_declaration then
    local history
    history, replacements = count_replacements(defined[3] or '', last_declared, definition, now)
    store_declaration(history_field, history)
  end
  return result, policy
end

local result
local policy = redis.call('HGET', policies_key, name)
if policy then
  result, policy = update(policy)
else
  result, policy = create()
end
local reply = { result, defined_revision, string.format('%.0f', replacements), policy }
-- If the policy is unchanged, the call must succeed even if Redis is out of memory.
local call = result == 'unchanged' and redis.pcall or redis.call
call('SET', operation_key, table.concat(reply, ' '), 'PXAT', result_until_ms)
return reply
