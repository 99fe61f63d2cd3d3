#!lua flags=allow-key-locking
-- Fragment: reads and stores a token bucket, for token-bucket.lua and settle-bucket.lua.
--
-- A bucket is a hash that holds `tokens` as of `refilledAt`. A missing bucket is full, so it expires once it is full.
--
-- Defines: read_bucket, storing

local function read_bucket(key, limit, window, burst, now)
  local bucket = redis.call('HMGET', key, 'refilledAt', 'tokens')
  local refilled_at, tokens = tonumber(bucket[1] or now), tonumber(bucket[2] or burst)
  local refills = math.max(0, math.floor((now - refilled_at) / window))
  return math.min(burst, tokens + refills * limit), refilled_at + refills * window
end

-- The commands that store a bucket.
local function storing(key, tokens, refilled_at, limit, window, burst)
  return {
    { 'HSET', key, 'refilledAt', string.format('%.0f', refilled_at), 'tokens', tokens },
    { 'PEXPIRE', key, string.format('%.0f', math.ceil((burst - tokens) / limit) * window) },
  }
end
