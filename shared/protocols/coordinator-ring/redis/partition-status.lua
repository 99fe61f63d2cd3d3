#!lua flags=no-writes,allow-key-locking
-- Reads what the node knows of partitions, with the digests of their records.
-- KEYS partition…
-- Returns for each { epoch, configuration, digest_1, digest_2 }, nil where there is none
local replies = {}
for i = 1, #KEYS do
  replies[i] = redis.call('HMGET', KEYS[i], 'epoch', 'configuration', 'digest_1', 'digest_2')
end
return replies
