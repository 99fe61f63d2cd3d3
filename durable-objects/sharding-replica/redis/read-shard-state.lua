#!lua flags=no-writes,allow-key-locking
-- Reads all marks and sequences of a shard.
-- KEYS  stripes
-- Returns for each its fields: name, value, name, value …
local stripes = {}
for i, stripe in ipairs(KEYS) do stripes[i] = redis.call('HGETALL', stripe) end
return stripes
