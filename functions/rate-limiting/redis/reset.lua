#!lua flags=allow-key-locking
-- Resets a caller's usage of a policy.
--
-- KEYS[1]    operation (string): marks this call as done
-- KEYS[2..]  the caller's levels or counters
-- ARGV[1]    expires_at_ms: deadline after which the call is rejected
-- ARGV[2]    result_until_ms: when the stored result expires
--
-- Returns { 'reset', 0 }, even if there was no usage; or, without any change, { 'expired', now }.
-- Retry: finds the operation key and does nothing, so newer usage is preserved.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local expires_at_ms = tonumber(ARGV[1])
local result_until_ms = ARGV[2]

local now = now_ms()
if now > expires_at_ms then
  return redis.call('EXISTS', operation_key) == 1 and { 'reset', 0 } or { 'expired', now }
end
-- pcall: the reset must succeed even if Redis has no memory to record the operation.
local recorded = redis.pcall('SET', operation_key, '1', 'NX', 'PXAT', result_until_ms)
if recorded and (not recorded.err or redis.call('EXISTS', operation_key) == 0) then
  redis.call('DEL', unpack(KEYS, 2))
end
return { 'reset', 0 }
