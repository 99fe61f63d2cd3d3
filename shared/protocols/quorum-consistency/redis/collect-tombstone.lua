#!lua flags=allow-key-locking
-- Garbage-collects a tombstone, unless it has changed since the nodes were compared. Afterwards the node accepts
-- nothing up to this ballot for a missing record, so a late call cannot resurrect an old value.
--
-- KEYS[1]  record
-- KEYS[2]  mark of its stripe
-- KEYS[3]  names in the stripe
-- KEYS[4]  names of deleted records, by time of deletion
-- ARGV[1]  members
-- ARGV[2]  ballot
-- ARGV[3]  name
--
-- Returns 1, or 0 if the record has changed.
-- Retry: changes nothing.

local mark = redis.call('HMGET', KEYS[2], 'members', 'floor')
if mark[1] ~= ARGV[1] then
  return 0
end
local held = redis.call('HMGET', KEYS[1], 'promised', 'accepted', 'type')
if held[2] then
  if held[1] ~= ARGV[2] or held[2] ~= ARGV[2] or held[3] then
    return 0
  end
  redis.call('DEL', KEYS[1])
  redis.call('ZREM', KEYS[3], ARGV[3])
  redis.call('ZREM', KEYS[4], ARGV[3])
end
if ARGV[2] > mark[2] then
  redis.call('HSET', KEYS[2], 'floor', ARGV[2])
end
return 1
