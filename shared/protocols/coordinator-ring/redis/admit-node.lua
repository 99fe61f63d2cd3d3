#!lua flags=allow-key-locking
-- Admits an empty node to partitions, provided that its identity has not changed.
--
-- KEYS[1]    identity (string): identifies this database, and is lost together with its data
-- KEYS[2..]  partitions (hashes): the node's state of each partition
-- ARGV[1]    expires_at_ms: deadline after which the call is rejected
-- ARGV[2]    the expected identity
-- ARGV[3..]  per partition: epoch, configuration
--
-- Returns 'admitted' or 'refused'.
-- Retry: changes nothing. It is rejected if the node has lost its data again.
--
-- Needs from clock.lua: now_ms

local identity_key = KEYS[1]
local expires_at_ms = tonumber(ARGV[1])
local identity = ARGV[2]

if redis.call('GET', identity_key) ~= identity or now_ms() > expires_at_ms then
  return 'refused'
end
for i = 2, #KEYS do
  if redis.call('EXISTS', KEYS[i]) == 0 then
    redis.call('HSET', KEYS[i], 'epoch', ARGV[2 * i - 1], 'configuration', ARGV[2 * i], 'counter', 0)
  end
end
return 'admitted'
