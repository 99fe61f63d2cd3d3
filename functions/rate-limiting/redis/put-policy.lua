#!lua flags=allow-key-locking
-- Stores a policy. It gets a new revision unless it equals the stored one.
--
-- KEYS[1]  operation (string): the result of this call
-- KEYS[2]  policies (hash, no TTL): name to `<revision> <definition>`, then ` <since>`, and for a quota ` <time zone>`
-- KEYS[3]  revision (string, no TTL): the last revision issued
-- KEYS[4]  former (string): marks that counters of a deleted policy of this name may exist
-- KEYS[5]  defined (hash, no TTL): name to the caller-chosen revision of the definition. It is separate from `policies`
--          because earlier releases cannot read a policy with an extra word
-- ARGV[1]  name
-- ARGV[2]  definition
-- ARGV[3]  continuity: the part that must not change
-- ARGV[4]  policies_max
-- ARGV[5]  expires_at_ms
-- ARGV[6]  answer_until_ms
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
-- it, because levels refer to revisions. For other algorithms it is part of the counter keys, and only a policy with a
-- predecessor has it.

local known = redis.call('GET', KEYS[1])
if known then
  return { string.match(known, '^(%S+) (%d+) (.*)$') }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[5]) then
  return { 'expired', now }
end

local defined = redis.call('HGET', KEYS[5], ARGV[1]) or '0'
local wanted = tonumber(ARGV[8])

local function decide()
  local policy = redis.call('HGET', KEYS[2], ARGV[1])
  local since = ''
  if policy then
    if wanted > 0 and wanted < tonumber(defined) then
      return 'unchanged', policy
    end
    local definition, zone, algorithm, window, burst
    definition, since, zone = string.match(policy, '^%d+ (%S+ %S+ %S+ %S+ %S+ %S+)( ?%d*) ?(%S*)$')
    algorithm, window, burst = string.match(definition, '^%d+ (%S+) %d+ (%d+) (%d+)')
    local continuity = algorithm
      .. (algorithm == 'gcra' and '' or '/' .. window)
      .. (algorithm == 'token-bucket' and '/' .. burst or '')
    if zone ~= '' then
      continuity = 'quota/' .. window .. '/' .. zone
    end
    if definition == ARGV[2] and zone == ARGV[7] then
      return 'unchanged', policy
    end
    if continuity ~= ARGV[3] then
      return 'differs', policy
    end
    if wanted > 0 and wanted == tonumber(defined) then
      return 'same_revision', policy
    end
  elseif redis.call('HLEN', KEYS[2]) >= tonumber(ARGV[4]) then
    return 'too_many', ''
  elseif defined ~= '0' then -- left by an earlier release that deleted the policy
    redis.call('HDEL', KEYS[5], ARGV[1])
    defined = '0'
  end
  local revision = string.format('%.0f', redis.call('INCR', KEYS[3]))
  if not policy and (ARGV[3] == 'gcra' or ARGV[7] ~= '' or redis.call('EXISTS', KEYS[4]) == 1) then
    since = ' ' .. revision
  end
  local stored = revision .. ' ' .. ARGV[2] .. since .. (ARGV[7] ~= '' and ' ' .. ARGV[7] or '')
  redis.call('HSET', KEYS[2], ARGV[1], stored)
  return policy and 'changed' or 'created', stored
end

local answer, policy = decide()
-- Written after the policy: if a full store rejects this, a retry can still complete it.
if wanted > tonumber(defined) and answer ~= 'differs' and answer ~= 'too_many' then
  defined = ARGV[8]
  redis.call('HSET', KEYS[5], ARGV[1], defined)
end
-- A full store still confirms an existing policy.
local remember = answer == 'unchanged' and redis.pcall or redis.call
remember('SET', KEYS[1], answer .. ' ' .. defined .. ' ' .. policy, 'PXAT', ARGV[6])
return { answer, defined, policy }
