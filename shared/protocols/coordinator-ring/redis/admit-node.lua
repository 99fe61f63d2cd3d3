#!lua flags=allow-key-locking
-- Admits an empty node to partitions, provided that its identity has not changed.
--
-- KEYS[1]    identity
-- KEYS[2..]  partitions
-- ARGV[1]    expires_at_ms
-- ARGV[2]    identity
-- ARGV[3..]  per partition: epoch, configuration
--
-- Returns 'admitted' or 'refused'.
-- Retry: changes nothing. It is rejected if the node has lost its data again.
--
-- Needs from partition.lua: now_ms

if redis.call('GET', KEYS[1]) ~= ARGV[2] or now_ms() > tonumber(ARGV[1]) then
  return 'refused'
end
for i = 2, #KEYS do
  if redis.call('EXISTS', KEYS[i]) == 0 then
    redis.call('HSET', KEYS[i], 'epoch', ARGV[2 * i - 1], 'configuration', ARGV[2 * i], 'counter', 0)
  end
end
return 'admitted'
