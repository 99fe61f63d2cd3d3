#!lua flags=no-writes,allow-key-locking
-- Reports how far a primary or replica has progressed.
--
-- KEYS[1..]  stripes
--
-- Returns the last sequence number of each stripe, or 0 for one without writes.
-- Retry: safe, read-only.

local sequences = {}
for i, stripe in ipairs(KEYS) do
  sequences[i] = redis.call('HGET', stripe, 'last') or '0'
end
return sequences
