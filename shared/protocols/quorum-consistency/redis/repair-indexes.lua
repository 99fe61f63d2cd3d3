#!lua flags=allow-key-locking
-- Corrects the lists of deleted records and of values that expire. Earlier versions of the service leave names in them
--   that no longer belong there.
-- KEYS for each name  record, names of deleted records in its stripe, names of values that expire in its stripe
-- ARGV    names
-- Returns 1. A repeat changes nothing.
for at, name in ipairs(ARGV) do
  local record, deleted, expiring = unpack(KEYS, 3 * at - 2, 3 * at)
  local held = redis.call('HMGET', record, 'type', 'history')
  -- When a value expires is the end of its version, which is the last one in the history.
  local ends_at = held[1] and string.match(held[2], '%.(%d+)$')
  if held[1] then redis.call('ZREM', deleted, name) end
  if ends_at then redis.call('ZADD', expiring, ends_at, name) else redis.call('ZREM', expiring, name) end
end
return 1
