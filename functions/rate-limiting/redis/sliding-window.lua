#!lua flags=allow-key-locking
-- Checks a request against a sliding window, and charges it if it is allowed. The current window counts in full, and
-- the previous one by the share that is less than one window ago.
--
-- KEYS[1]  counter of this window (string): units used; lives for two windows and a second
-- KEYS[2]  counter of the previous window
-- ARGV[1]  limit
-- ARGV[2]  window_ms
-- ARGV[3]  cost
-- ARGV[4]  milliseconds since this window started
--
-- Returns { 1 if allowed, units used in this window, units used in the previous one }.
-- Retry: charges again, so a check is sent only once.
--
-- Needs from expected-policy.lua: with_policy

local limit = tonumber(ARGV[1])
local window = tonumber(ARGV[2])
local cost = tonumber(ARGV[3])
local counters = redis.call('MGET', KEYS[1], KEYS[2])
local used, before = tonumber(counters[1] or 0), tonumber(counters[2] or 0)
if math.floor((1 - ARGV[4] / window) * before) + used + cost > limit then
  return with_policy({ 0, used, before })
end
used = redis.call('INCRBY', KEYS[1], ARGV[3])
if used == cost then
  redis.call('PEXPIRE', KEYS[1], window * 2 + 1000)
end
return with_policy({ 1, used, before })
