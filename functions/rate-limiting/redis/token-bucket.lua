#!lua flags=allow-key-locking
-- Checks a request against a token bucket, and charges it if it is allowed.
--
-- KEYS[1]  bucket
-- ARGV[1]  limit: tokens refilled at the end of each window
-- ARGV[2]  window_ms
-- ARGV[3]  burst
-- ARGV[4]  now_ms
-- ARGV[5]  cost
-- ARGV[6]  base, see bucket-state.lua
--
-- Returns { 1 if allowed, tokens, refilled_at_ms }.
-- Retry: charges again, so a check is sent only once.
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
