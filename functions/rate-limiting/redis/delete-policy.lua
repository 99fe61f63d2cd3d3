#!lua flags=allow-key-locking
-- Deletes a policy. Its usage counters are not deleted but expire.
--
-- KEYS[1]  operation (string): marks this call as done
-- KEYS[2]  policies (hash, no TTL): name to policy
-- KEYS[3]  former (string): marks that non-gcra counters of this name may exist; lives as long as the last of them
-- KEYS[4]  defined (hash, no TTL): name to the revision of the definition
-- ARGV[1]  name
-- ARGV[2]  expires_at_ms
-- ARGV[3]  answer_until_ms
--
-- Returns { 'deleted', 0 }, even if there was no such policy; or, without any change, { 'expired', now }.
-- Retry: finds its operation and does nothing, so it cannot delete a newer policy.

if redis.call('EXISTS', KEYS[1]) == 1 then
  return { 'deleted', 0 }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
local policy = redis.call('HGET', KEYS[2], ARGV[1]) or ''
local algorithm, window, burst = string.match(policy, '^%d+ %d+ (%S+) %d+ (%d+) (%d+)')
if algorithm and algorithm ~= 'gcra' then
  -- A counter lives for two windows and a second, and a bucket at most for one window for each unit. Other isolates may
  -- count by this policy for five seconds more.
  local life = math.min(9000000000000000, (algorithm == 'token-bucket' and burst + 1 or 2) * window) + 10000
  local left = math.max(life, redis.call('PTTL', KEYS[3]))
  redis.call('SET', KEYS[3], '1', 'PX', string.format('%.0f', left))
end
-- Written second, because a full store may reject either write.
redis.call('SET', KEYS[1], '1', 'PXAT', ARGV[3])
redis.call('HDEL', KEYS[2], ARGV[1])
redis.call('HDEL', KEYS[4], ARGV[1])
return { 'deleted', 0 }
