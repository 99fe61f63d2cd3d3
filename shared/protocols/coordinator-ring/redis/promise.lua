#!lua flags=allow-key-locking
-- Promises to reject lower epochs, for many partitions at once.
--
-- KEYS[1..]  partitions (hashes): the node's state of each partition
-- ARGV[1..]  per partition: epoch, configuration, min_epoch
--
-- Returns per partition { 'promised' } or a rejection from `guard`. It also rejects an epoch that has a different
--   configuration.
-- Retry: changes nothing.
--
-- Needs from partition.lua: guard

local replies = {}
for i = 1, #KEYS do
  local epoch, configuration = ARGV[3 * i - 2], ARGV[3 * i - 1]
  local rejection, partition = guard(KEYS[i], tonumber(epoch), ARGV[3 * i])
  if partition and partition.configuration ~= configuration then
    if string.match(partition.configuration, '^%d+') == epoch then
      rejection = { 'stale', tonumber(epoch) }
    else
      redis.call('HSET', KEYS[i], 'configuration', configuration)
    end
  end
  replies[i] = rejection or { 'promised' }
end
return replies
