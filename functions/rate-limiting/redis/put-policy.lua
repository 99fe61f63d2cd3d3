#!lua flags=allow-key-locking
-- Stores a policy. It gets a new revision unless it equals the stored one.
--
-- KEYS[1]  operation (string): the result of this call
-- KEYS[2]  policies (hash, no TTL): name to `<revision> <definition>`, then ` <since>`, and for a quota ` <time zone>`
-- KEYS[3]  revision (string, no TTL): the last revision issued
-- KEYS[4]  former (string): marks that counters of a deleted policy of this name may exist
-- KEYS[5]  defined (hash, no TTL): name to the caller-chosen revision of the definition. Once a call without a
--          revision has changed that definition, also `<name> declared` to `<that revision> <that definition>`
-- ARGV[1]  policy name
-- ARGV[2]  definition: the policy's algorithm and limits
-- ARGV[3]  continuity: the part of the definition that an update must not change, see below
-- ARGV[4]  policies_max
-- ARGV[5]  expires_at_ms: deadline after which the call is rejected
-- ARGV[6]  result_until_ms: when the stored result expires
-- ARGV[7]  time zone of a quota, or ''
-- ARGV[8]  revision of the definition, or 0 to neither compare nor change the stored one
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0, policy
--   } or { 'too_many' }; or, without any change, { 'expired', now }.
-- Retry: returns the stored result and does not undo a newer change.
--
-- A policy's continuity is its algorithm, plus `/<window_ms>` unless that is gcra, plus `/<burst>` for token-bucket.
-- For a quota it is `quota/<window_ms>/<time zone>`.
--
-- `since` is the revision at which the policy was created, and updates preserve it. Every new gcra policy and quota has
-- it, because levels refer to revisions. For other algorithms it is part of the counter keys, and only a policy that
-- replaces a deleted one of the same name has it.
--
-- Needs from clock.lua: now_ms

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
local requested_revision = tonumber(requested_text)

local recorded = redis.call('GET', operation_key)
if recorded then
  return { string.match(recorded, '^(%S+) (%d+) (.*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

local declared_field = name .. ' declared'
local defined = redis.call('HMGET', defined_key, name, declared_field)
local defined_revision = defined[1] or '0'
local declared = string.match(defined[2] or '', '^' .. defined_revision .. ' (.*)$')

local function decide()
  local policy = redis.call('HGET', policies_key, name)
  local since = ''
  if policy then
    if requested_revision > 0 and requested_revision < tonumber(defined_revision) then
      return 'unchanged', policy
    end
    local old_definition, old_zone, algorithm, window_ms, burst
    old_definition, since, old_zone = string.match(policy, '^%d+ (%S+ %S+ %S+ %S+ %S+ %S+)( ?%d*) ?(%S*)$')
    algorithm, window_ms, burst = string.match(old_definition, '^%d+ (%S+) %d+ (%d+) (%d+)')
    local old_continuity = algorithm
      .. (algorithm == 'gcra' and '' or '/' .. window_ms)
      .. (algorithm == 'token-bucket' and '/' .. burst or '')
    if old_zone ~= '' then
      old_continuity = 'quota/' .. window_ms .. '/' .. old_zone
    end
    if old_definition == definition and old_zone == zone then
      return 'unchanged', policy
    end
    if old_continuity ~= continuity then
      return 'differs', policy
    end
    if requested_revision > 0 and requested_revision == tonumber(defined_revision) then
      return declared == definition and 'unchanged' or 'same_revision', policy
    end
    if requested_revision == 0 and defined_revision ~= '0' and not declared then
      redis.call('HSET', defined_key, declared_field, defined_revision .. ' ' .. old_definition)
    end
  elseif redis.call('HLEN', policies_key) >= policies_max then
    return 'too_many', ''
  elseif defined_revision ~= '0' then -- left behind by a deleted policy
    redis.call('HDEL', defined_key, name, declared_field)
    defined_revision = '0'
  end
  local revision = string.format('%.0f', redis.call('INCR', revision_key))
  if not policy and (continuity == 'gcra' or zone ~= '' or redis.call('EXISTS', former_key) == 1) then
    since = ' ' .. revision
  end
  local stored = revision .. ' ' .. definition .. since .. (zone ~= '' and ' ' .. zone or '')
  redis.call('HSET', policies_key, name, stored)
  return policy and 'changed' or 'created', stored
end

local result, policy = decide()
-- Written after the policy: if a full store rejects this, a retry can still complete it.
if requested_revision > tonumber(defined_revision) and result ~= 'differs' and result ~= 'too_many' then
  defined_revision = requested_text
  redis.call('HSET', defined_key, name, defined_revision)
end
-- If the policy is unchanged, the call must succeed even if Redis is out of memory.
local call = result == 'unchanged' and redis.pcall or redis.call
call('SET', operation_key, result .. ' ' .. defined_revision .. ' ' .. policy, 'PXAT', result_until_ms)
return { result, defined_revision, policy }
