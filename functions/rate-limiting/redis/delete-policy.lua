#!lua flags=allow-key-locking
-- Deletes a policy. Its usage counters are left to expire.
--
-- KEYS[1]  operation (string): marks this call as done
-- KEYS[2]  policies (hash, no TTL): name to policy
-- KEYS[3]  former (string): marks that non-gcra counters of this name may exist; lives as long as the last of them
-- KEYS[4]  defined (hash, no TTL): name to the revision of the definition
-- ARGV[1]  policy name
-- ARGV[2]  expires_at_ms: deadline after which the call is rejected
-- ARGV[3]  result_until_ms: when the stored result expires
--
-- Returns { 'deleted', 0 }, even if there was no such policy; or, without any change, { 'expired', now }.
-- Retry: finds the operation key and does nothing, so it cannot delete a newer policy.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local policies_key = KEYS[2]
local former_key = KEYS[3]
local defined_key = KEYS[4]
local name = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]

if redis.call('EXISTS', operation_key) == 1 then
  return { 'deleted', 0 }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
local policy = redis.call('HGET', policies_key, name) or ''
local algorithm, window_ms, burst = string.match(policy, '^%d+ %d+ (%S+) %d+ (%d+) (%d+)')
if algorithm and algorithm ~= 'gcra' then
  -- A counter lives for two windows and a second, and a bucket for at most one window per token. Other isolates may
  -- keep using this policy for five more seconds.
  local lifetime_ms = math.min(9000000000000000, (algorithm == 'token-bucket' and burst + 1 or 2) * window_ms) + 10000
  local ttl_ms = math.max(lifetime_ms, redis.call('PTTL', former_key))
  redis.call('SET', former_key, '1', 'PX', string.format('%.0f', ttl_ms))
end
-- Written after `former`: if Redis runs out of memory there, the call must not be recorded as done.
redis.call('SET', operation_key, '1', 'PXAT', result_until_ms)
redis.call('HDEL', policies_key, name)
redis.call('HDEL', defined_key, name, name .. ' declared', name .. ' history')
return { 'deleted', 0 }
