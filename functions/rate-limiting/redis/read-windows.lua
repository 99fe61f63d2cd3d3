#!lua flags=no-writes,allow-key-locking
-- Reads many window counters or token buckets at once.
--
-- KEYS     counters (strings) or buckets (hashes, see bucket-state.lua)
-- ARGV[1]  1 if they are buckets
--
-- Returns for each key { used } of a counter, { tokens, refilled_at_ms } of a bucket, or {} if it does not exist.
-- Retry: safe, read-only.

local are_buckets = ARGV[1] == '1'

local reply = {}
if are_buckets then
  for i, key in ipairs(KEYS) do
    local bucket = redis.call('HMGET', key, 'tokens', 'refilledAt')
    reply[i] = bucket[1] and bucket or {}
  end
  return reply
end
local counters = redis.call('MGET', unpack(KEYS))
for i = 1, #KEYS do
  reply[i] = counters[i] and { counters[i] } or {}
end
return reply
