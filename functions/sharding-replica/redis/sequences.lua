#!lua flags=no-writes,allow-key-locking
-- Reads the replication position of a primary or replica.
--
-- KEYS[1..]  stripes (hashes): each holds its last sequence number and the ownership marks of its slots
--
-- Returns the last sequence number of each stripe, or 0 for one without writes.
-- Retry: safe, read-only.

local sequences = {}
for i, stripe in ipairs(KEYS) do
  sequences[i] = redis.call('HGET', stripe, 'last') or '0'
end
return sequences
