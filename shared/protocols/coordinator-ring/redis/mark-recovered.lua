#!lua flags=allow-key-locking
-- Records that the leader has every write that was acknowledged before these epochs.
--
-- KEYS[1..]  partitions
-- ARGV[1..]  the epoch of each
--
-- Returns per partition { 'completed' } or a rejection from `guard`.
-- Retry: changes nothing.
--
-- Needs from partition.lua: guard

local replies = {}
for i = 1, #KEYS do
  local refusal, partition = guard(KEYS[i], tonumber(ARGV[i]))
  if partition and not partition.is_complete then
    redis.call('HSET', KEYS[i], 'complete', ARGV[i])
  end
  replies[i] = refusal or { 'completed' }
end
return replies
