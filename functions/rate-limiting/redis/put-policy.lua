#!lua flags=allow-key-locking
-- Stores a policy. It gets a new revision, unless it is the same as the stored one.
--
-- KEYS[1] operation  string: the answer of this call
-- KEYS[2] policies   hash: name to `<revision> <definition>`, then ` <since>`, and of a quota ` <time zone>`; no TTL
-- KEYS[3] revision   string: the last revision given; no TTL
-- KEYS[4] former     string: counters of a deleted policy of this name may exist
-- KEYS[5] defined    hash: name to the revision of the definition, which the caller chooses; no TTL. It is not in `policies`,
--                    because earlier versions cannot read a policy with one more word
-- ARGV[1] name  [2] definition  [3] continuity: what may not change  [4] policies_max  [5] expires_at_ms  [6] answer_until_ms
--   [7] time zone of a quota, or ''  [8] revision of the definition, or 0: then the stored one is not compared, and stays
--
-- Returns { 'created' | 'changed' | 'unchanged' | 'differs' | 'same_revision', revision of its definition or 0, policy }, { 'too_many' }
-- or, with nothing done, { 'expired', now }. The continuity of a policy is its algorithm, with `/<window_ms>` unless that is
-- gcra, and `/<burst>` if it is token-bucket. That of a quota is `quota/<window_ms>/<time zone>`.
--
-- `since` is the revision with which the policy was created; changes keep it. With gcra and quotas every new policy has it, because
-- levels name revisions. With the others it is a part of the counters' keys, and only a policy that has a predecessor has it.
--
-- A repeat finds its operation, gives the same answer and does not undo a newer change.
local known = redis.call('GET', KEYS[1])
if known then return { string.match(known, '^(%S+) (%d+) (.*)$') } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[5]) then return { 'expired', now } end

local defined, wanted = redis.call('HGET', KEYS[5], ARGV[1]) or '0', tonumber(ARGV[8])
local function decide()
  local policy, since = redis.call('HGET', KEYS[2], ARGV[1]), ''
  if policy then
    if wanted > 0 and wanted < tonumber(defined) then return 'unchanged', policy end
    local definition, zone, algorithm, window, burst
    definition, since, zone = string.match(policy, '^%d+ (%S+ %S+ %S+ %S+ %S+ %S+)( ?%d*) ?(%S*)$')
    algorithm, window, burst = string.match(definition, '^%d+ (%S+) %d+ (%d+) (%d+)')
    local continuity = algorithm .. (algorithm == 'gcra' and '' or '/' .. window) .. (algorithm == 'token-bucket' and '/' .. burst or '')
    if zone ~= '' then continuity = 'quota/' .. window .. '/' .. zone end
    if definition == ARGV[2] and zone == ARGV[7] then return 'unchanged', policy end
    if continuity ~= ARGV[3] then return 'differs', policy end
    if wanted > 0 and wanted == tonumber(defined) then return 'same_revision', policy end
  elseif redis.call('HLEN', KEYS[2]) >= tonumber(ARGV[4]) then
    return 'too_many', ''
  elseif defined ~= '0' then -- left by an earlier version that deleted the policy
    redis.call('HDEL', KEYS[5], ARGV[1])
    defined = '0'
  end
  local revision = string.format('%.0f', redis.call('INCR', KEYS[3]))
  if not policy and (ARGV[3] == 'gcra' or ARGV[7] ~= '' or redis.call('EXISTS', KEYS[4]) == 1) then since = ' ' .. revision end
  local stored = revision .. ' ' .. ARGV[2] .. since .. (ARGV[7] ~= '' and ' ' .. ARGV[7] or '')
  redis.call('HSET', KEYS[2], ARGV[1], stored)
  return policy and 'changed' or 'created', stored
end
local answer, policy = decide()
-- Behind the policy: if a full store refuses this, the same call can still complete it.
if wanted > tonumber(defined) and answer ~= 'differs' and answer ~= 'too_many' then
  defined = ARGV[8]
  redis.call('HSET', KEYS[5], ARGV[1], defined)
end
redis.call('SET', KEYS[1], answer .. ' ' .. defined .. ' ' .. policy, 'PXAT', ARGV[6])
return { answer, defined, policy }
