#!lua flags=allow-key-locking
-- Removes data of a partition that the node no longer serves: records first, the promise last.
-- KEYS partition, index, record…
-- ARGV [1] epoch: refused if the node has promised a higher one  [2…] index member of each record
-- Returns 'more' | 'forgotten' | 'refused'. A repeat continues where the last call ended.
local promised = redis.call('HGET', KEYS[1], 'epoch')
if promised and tonumber(promised) > tonumber(ARGV[1]) then return 'refused' end
if #KEYS > 2 then
  redis.call('DEL', unpack(KEYS, 3))
  redis.call('ZREM', KEYS[2], unpack(ARGV, 2))
end
if redis.call('ZCARD', KEYS[2]) > 0 then return 'more' end
redis.call('DEL', KEYS[1])
return 'forgotten'
