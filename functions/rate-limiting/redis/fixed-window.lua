#!lua flags=allow-key-locking
-- Checks a request against a fixed window, and charges it if it is allowed.
--
-- KEYS[1]  counter (string): units used in this window; lives for one window
-- ARGV[1]  limit
-- ARGV[2]  window_ms
-- ARGV[3]  cost
--
-- Returns { 1 if allowed, units used }.
-- Retry: charges again, so a check is sent only once.
--
-- It increments first and rolls back a denied request, so an allowed one takes a single command.
--
-- Needs from expected-policy.lua: with_policy

local limit, cost = tonumber(ARGV[1]), tonumber(ARGV[3])
local used = redis.call('INCRBY', KEYS[1], ARGV[3])
if used == cost then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
if used <= limit then
  return with_policy({ 1, used })
end
return with_policy({ 0, redis.call('DECRBY', KEYS[1], ARGV[3]) })
