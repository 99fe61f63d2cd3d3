#!lua flags=no-writes,allow-key-locking
-- Reads all marks and sequence numbers of a shard.
--
-- KEYS[1..]  stripes (hashes): each holds its last sequence number and the ownership marks of its slots
--
-- Returns per stripe its fields: name, value, name, value, ...
-- Retry: safe, read-only.

local stripes = {}
for i, stripe in ipairs(KEYS) do
  stripes[i] = redis.call('HGETALL', stripe)
end
return stripes
