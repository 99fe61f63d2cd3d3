#!lua flags=allow-key-locking
-- Checks a request against a fixed window, and charges it if it is allowed.
--
-- KEYS[1]  counter (string): units used in this window; lives for one window
-- ARGV[1]  limit: units allowed per window
-- ARGV[2]  window_ms
-- ARGV[3]  cost: units to charge
--
-- Returns { 1 if allowed, units used }.
-- Retry: would charge twice, so callers never retry a check.
--
-- It increments first and rolls back a denied request, so an allowed one takes a single command.
--
-- Needs from expected-policy.lua: with_policy

local counter_key = KEYS[1]
local limit = tonumber(ARGV[1])
local window_ms = ARGV[2]
local cost = ARGV[3]

local used = redis.call('INCRBY', counter_key, cost)
if used == tonumber(cost) then
  redis.call('PEXPIRE', counter_key, window_ms)
end
if used <= limit then
  return with_policy({ 1, used })
end
return with_policy({ 0, redis.call('DECRBY', counter_key, cost) })
