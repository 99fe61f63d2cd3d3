#!lua flags=allow-key-locking
-- Fragment: reads and stores a token bucket, for token-bucket.lua and settle-bucket.lua.
--
-- A bucket is a hash that holds `tokens` as of `refilledAt`. A missing bucket counts as full, so the key expires once
-- the bucket has refilled. The stored `tokens` is the token count minus `base`. With the burst as base, usage is
-- preserved when the burst changes.
--
-- Defines: read_bucket, store_commands

local function read_bucket(key, limit, window_ms, burst, now, base)
  local bucket = redis.call('HMGET', key, 'refilledAt', 'tokens')
  local refilled_at = tonumber(bucket[1] or now)
  local tokens = bucket[2] and tonumber(bucket[2]) + base or burst
  local refills = math.max(0, math.floor((now - refilled_at) / window_ms))
  return math.min(burst, tokens + refills * limit), refilled_at + refills * window_ms
end

-- Returns the commands that store a bucket.
local function store_commands(key, tokens, refilled_at, limit, window_ms, burst, base)
  return {
    { 'HSET', key, 'refilledAt', string.format('%.0f', refilled_at), 'tokens', string.format('%.0f', tokens - base) },
    { 'PEXPIRE', key, string.format('%.0f', math.ceil((burst - tokens) / limit) * window_ms) },
  }
end
