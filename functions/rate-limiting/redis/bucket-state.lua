#!lua flags=allow-key-locking
-- The first part of token-bucket.lua and settle-bucket.lua.
--
-- A bucket is a hash: `tokens` at `refilledAt`; absent: full. It lives until it is full.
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
