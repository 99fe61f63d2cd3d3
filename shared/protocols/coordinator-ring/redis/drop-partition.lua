#!lua flags=allow-key-locking
-- Removes the data of a partition that the node no longer serves: the records first, the promise last.
--
-- KEYS[1]    partition
-- KEYS[2]    index
-- KEYS[3..]  records
-- ARGV[1]    epoch; the call is rejected if the node has promised a higher one
-- ARGV[2..]  the index member of each record
--
-- Returns 'more', 'forgotten' or 'refused'.
-- Retry: continues where the last call stopped.

local promised = redis.call('HGET', KEYS[1], 'epoch')
if promised and tonumber(promised) > tonumber(ARGV[1]) then
  return 'refused'
end
if #KEYS > 2 then
  redis.call('DEL', unpack(KEYS, 3))
  redis.call('ZREM', KEYS[2], unpack(ARGV, 2))
end
if redis.call('ZCARD', KEYS[2]) > 0 then
  return 'more'
end
redis.call('DEL', KEYS[1])
return 'forgotten'
