#!lua flags=allow-key-locking
-- Removes the data of a partition that the node no longer serves: first the records, then the promised epoch.
--
-- KEYS[1]    partition (hash): the promised epoch, ballot counter, digest and marks
-- KEYS[2]    index (sorted set): the keys in the partition
-- KEYS[3..]  records (hashes), one per key
-- ARGV[1]    epoch; the call is rejected if the node has promised a higher one
-- ARGV[2..]  the index member of each record
--
-- Returns 'more', 'forgotten' or 'refused'.
-- Retry: continues where the last call stopped.

local partition_key = KEYS[1]
local index_key = KEYS[2]
local epoch = tonumber(ARGV[1])

local promised = redis.call('HGET', partition_key, 'epoch')
if promised and tonumber(promised) > epoch then
  return 'refused'
end
if #KEYS > 2 then
  redis.call('DEL', unpack(KEYS, 3))
  redis.call('ZREM', index_key, unpack(ARGV, 2))
end
if redis.call('ZCARD', index_key) > 0 then
  return 'more'
end
redis.call('DEL', partition_key)
return 'forgotten'
