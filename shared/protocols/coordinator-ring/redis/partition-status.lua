#!lua flags=no-writes,allow-key-locking
-- Reads the node's state of partitions, with the digests of their records.
--
-- KEYS[1..]  partitions (hashes): the node's state of each partition
--
-- Returns per partition { epoch, configuration, digest_1, digest_2 }, with nil for missing fields.
-- Retry: safe, read-only.

local replies = {}
for i = 1, #KEYS do
  replies[i] = redis.call('HMGET', KEYS[i], 'epoch', 'configuration', 'digest_1', 'digest_2')
end
return replies
