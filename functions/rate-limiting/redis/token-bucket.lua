#!lua flags=allow-key-locking
-- Checks a request against a token bucket, and charges it if it is allowed.
--
-- KEYS[1]  bucket (hash): the caller's tokens, see bucket-state.lua
-- ARGV[1]  limit: tokens refilled at the end of each window
-- ARGV[2]  window_ms
-- ARGV[3]  burst: the bucket's capacity
-- ARGV[4]  now_ms
-- ARGV[5]  cost: units to charge
-- ARGV[6]  base: offset of the stored token count, see bucket-state.lua
--
-- Returns { 1 if allowed, tokens, refilled_at_ms }.
-- Retry: would charge twice, so callers never retry a check.
--
-- Needs from expected-policy.lua: with_policy
-- Needs from bucket-state.lua: read_bucket, store_commands

local bucket_key = KEYS[1]
local limit = tonumber(ARGV[1])
local window_ms = tonumber(ARGV[2])
local burst = tonumber(ARGV[3])
local now = tonumber(ARGV[4])
local cost = tonumber(ARGV[5])
local base = tonumber(ARGV[6])

local tokens, refilled_at = read_bucket(bucket_key, limit, window_ms, burst, now, base)
if tokens < cost then
  return with_policy({ 0, tokens, refilled_at })
end
tokens = tokens - cost
for _, command in ipairs(store_commands(bucket_key, tokens, refilled_at, limit, window_ms, burst, base)) do
  redis.call(unpack(command))
end
return with_policy({ 1, tokens, refilled_at })
