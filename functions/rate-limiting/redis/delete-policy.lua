#!lua flags=allow-key-locking
-- Deletes a policy. What callers have used of it is not deleted, but expires.
--
-- KEYS[1] operation  string: that this call was done
-- KEYS[2] policies   hash: name to policy; no TTL
-- KEYS[3] former     string: counters of this name may exist, unless they are gcra's; kept as long as the last of them
-- KEYS[4] defined    hash: name to the revision of the definition; no TTL
-- ARGV[1] name  [2] expires_at_ms  [3] answer_until_ms
--
-- Returns { 'deleted', 0 } also when there was none or, with nothing done, { 'expired', now }.
--
-- A repeat finds its operation and does nothing, so it does not delete a newer policy.
if redis.call('EXISTS', KEYS[1]) == 1 then return { 'deleted', 0 } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then return { 'expired', now } end
local policy = redis.call('HGET', KEYS[2], ARGV[1]) or ''
local algorithm, window, burst = string.match(policy, '^%d+ %d+ (%S+) %d+ (%d+) (%d+)')
if algorithm and algorithm ~= 'gcra' then
  -- A counter lives for two windows and a second, and a bucket at most for one window for each unit. Other isolates may count
  -- by this policy for five seconds more.
  local life = (algorithm == 'token-bucket' and burst + 1 or 2) * window + 10000
  local left = math.max(life, redis.call('PTTL', KEYS[3]))
  redis.call('SET', KEYS[3], '1', 'PX', string.format('%.0f', left))
end
-- Behind the other one, because a store that is full may refuse either.
redis.call('SET', KEYS[1], '1', 'PXAT', ARGV[3])
redis.call('HDEL', KEYS[2], ARGV[1])
redis.call('HDEL', KEYS[4], ARGV[1])
return { 'deleted', 0 }
