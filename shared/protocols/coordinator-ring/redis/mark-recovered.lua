#!lua flags=allow-key-locking
-- Records that the leader has every write that was acknowledged before these epochs.
--
-- KEYS[1..]  partitions (hashes): the node's state of each partition
-- ARGV[1..]  per partition: epoch, min_epoch
--
-- Returns per partition { 'completed' } or a rejection from `guard`.
-- Retry: changes nothing.
--
-- Needs from partition.lua: guard

local replies = {}
for i = 1, #KEYS do
  local epoch = ARGV[2 * i - 1]
  local rejection, partition = guard(KEYS[i], tonumber(epoch), ARGV[2 * i])
  if partition and not partition.is_complete then
    redis.call('HSET', KEYS[i], 'complete', epoch)
  end
  replies[i] = rejection or { 'completed' }
end
return replies
