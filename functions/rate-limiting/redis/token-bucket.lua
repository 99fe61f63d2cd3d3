#!lua flags=allow-key-locking
-- Checks a request against a token bucket, and charges it if it is allowed.
--
-- KEYS[1]  bucket
-- ARGV[1]  limit: tokens refilled at the end of each window
-- ARGV[2]  window_ms
-- ARGV[3]  burst
-- ARGV[4]  now_ms
-- ARGV[5]  cost
-- ARGV[6]  1 to charge an allowed request, 0 to peek
--
-- Returns { 1 if allowed, tokens, refilled_at_ms }.
-- Retry: charges again, so a check is sent only once.
--
-- Needs from bucket-state.lua: read_bucket, storing

local limit = tonumber(ARGV[1])
local window = tonumber(ARGV[2])
local burst = tonumber(ARGV[3])
local now = tonumber(ARGV[4])
local cost = tonumber(ARGV[5])
local tokens, refilled_at = read_bucket(KEYS[1], limit, window, burst, now)
if tokens < cost then
  return { 0, tokens, refilled_at }
end
if ARGV[6] == '1' then
  tokens = tokens - cost
  for _, command in ipairs(storing(KEYS[1], tokens, refilled_at, limit, window, burst)) do
    redis.call(unpack(command))
  end
end
return { 1, tokens, refilled_at }
