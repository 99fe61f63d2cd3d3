#!lua flags=allow-key-locking
-- Checks a request against a sliding window, and charges it if it is allowed. The current window counts in full, and
-- the previous one in proportion to its overlap with the last window_ms.
--
-- KEYS[1]  counter of this window (string): units used; lives for two windows and a second
-- KEYS[2]  counter of the previous window
-- ARGV[1]  limit: units allowed per window
-- ARGV[2]  window_ms
-- ARGV[3]  cost: units to charge
-- ARGV[4]  milliseconds since this window started
--
-- Returns { 1 if allowed, units used in this window, units used in the previous one }.
-- Retry: would charge twice, so callers never retry a check.
--
-- Needs from expected-policy.lua: with_policy

local current_key = KEYS[1]
local previous_key = KEYS[2]
local limit = tonumber(ARGV[1])
local window_ms = tonumber(ARGV[2])
local cost = ARGV[3]
local elapsed_ms = ARGV[4]

local counters = redis.call('MGET', current_key, previous_key)
local used, used_before = tonumber(counters[1] or 0), tonumber(counters[2] or 0)
if math.floor((1 - elapsed_ms / window_ms) * used_before) + used + tonumber(cost) > limit then
  return with_policy({ 0, used, used_before })
end
used = redis.call('INCRBY', current_key, cost)
if used == tonumber(cost) then
  redis.call('PEXPIRE', current_key, window_ms * 2 + 1000)
end
return with_policy({ 1, used, used_before })
