#!lua flags=allow-key-locking
-- Resets a caller's usage of a policy.
--
-- KEYS[1]    operation (string): marks this call as done
-- KEYS[2..]  the caller's levels or counters
-- ARGV[1]    expires_at_ms
-- ARGV[2]    answer_until_ms
--
-- Returns { 'reset', 0 }, even if there was no usage; or, without any change, { 'expired', now }.
-- Retry: finds its operation and does nothing, so newer usage is preserved.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[1]) then
  return redis.call('EXISTS', KEYS[1]) == 1 and { 'reset', 0 } or { 'expired', now }
end
-- A full store cannot record the operation, but still deletes.
local marked = redis.pcall('SET', KEYS[1], '1', 'NX', 'PXAT', ARGV[2])
if marked and (not marked.err or redis.call('EXISTS', KEYS[1]) == 0) then
  redis.call('DEL', unpack(KEYS, 2))
end
return { 'reset', 0 }
