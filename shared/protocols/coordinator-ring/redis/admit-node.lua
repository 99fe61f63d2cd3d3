#!lua flags=allow-key-locking
-- Lets a node without data take part in partitions, if its identity is still the same. Runs after `partition.lua`.
-- KEYS identity, partition…
-- ARGV [1] expires_at_ms  [2] identity  [3…] epoch and configuration of each partition
-- Returns 'admitted' | 'refused'. A repeat changes nothing. It is refused if the node has lost its data again.
if redis.call('GET', KEYS[1]) ~= ARGV[2] or now_ms() > tonumber(ARGV[1]) then return 'refused' end
for i = 2, #KEYS do
  if redis.call('EXISTS', KEYS[i]) == 0 then
    redis.call('HSET', KEYS[i], 'epoch', ARGV[2 * i - 1], 'configuration', ARGV[2 * i], 'counter', 0)
  end
end
return 'admitted'
