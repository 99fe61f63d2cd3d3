#!lua flags=allow-key-locking
-- Repairs the indexes of deleted records and of expiring values, which may hold stale names.
--
-- KEYS[1..]  per name: record, its stripe's names of deleted records, its stripe's names of expiring values
-- ARGV[1..]  record names
--
-- Returns 1.
-- Retry: changes nothing.

for at, name in ipairs(ARGV) do
  local record_key, deleted_key, expiring_key = unpack(KEYS, 3 * at - 2, 3 * at)
  local content_type, history = unpack(redis.call('HMGET', record_key, 'type', 'history'))
  -- A value's expiry is the suffix of its version, which is the last one in the history.
  local value_expires_at = content_type and string.match(history, '%.(%d+)$')
  if content_type then
    redis.call('ZREM', deleted_key, name)
  end
  if value_expires_at then
    redis.call('ZADD', expiring_key, value_expires_at, name)
  else
    redis.call('ZREM', expiring_key, name)
  end
end
return 1
