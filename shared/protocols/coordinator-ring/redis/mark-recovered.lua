#!lua flags=allow-key-locking
-- Notes that the leader knows everything that was acknowledged before these epochs. Runs after `partition.lua`.
-- KEYS partition…
-- ARGV epoch of each
-- Returns for each { 'completed' } or a refusal. A repeat changes nothing.
local replies = {}
for i = 1, #KEYS do
  local refusal, partition = guard(KEYS[i], tonumber(ARGV[i]))
  if partition and not partition.is_complete then redis.call('HSET', KEYS[i], 'complete', ARGV[i]) end
  replies[i] = refusal or { 'completed' }
end
return replies
