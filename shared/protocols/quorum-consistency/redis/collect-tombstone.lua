#!lua flags=allow-key-locking
-- Removes a deleted record, unless it has changed since the nodes were compared.
-- KEYS[1] record  [2] mark of its stripe  [3] names in the stripe  [4] names of deleted records, by time of deletion
-- ARGV[1] members  [2] ballot  [3] name
-- Returns 1, or 0 when it has changed. From then on the node accepts nothing up to this ballot for an absent record, so no
--   late call brings an old value back. A repeat changes nothing.
local mark = redis.call('HMGET', KEYS[2], 'members', 'floor')
if mark[1] ~= ARGV[1] then return 0 end
local held = redis.call('HMGET', KEYS[1], 'promised', 'accepted', 'type')
if held[2] then
  if held[1] ~= ARGV[2] or held[2] ~= ARGV[2] or held[3] then return 0 end
  redis.call('DEL', KEYS[1])
  redis.call('ZREM', KEYS[3], ARGV[3])
  redis.call('ZREM', KEYS[4], ARGV[3])
end
if ARGV[2] > mark[2] then redis.call('HSET', KEYS[2], 'floor', ARGV[2]) end
return 1
