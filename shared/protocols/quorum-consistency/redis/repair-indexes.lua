#!lua flags=allow-key-locking
-- Repairs the indexes of deleted records and of expiring values, in which earlier releases leave stale names.
--
-- KEYS[1..]  per name: record, its stripe's names of deleted records, its stripe's names of expiring values
-- ARGV[1..]  names
--
-- Returns 1.
-- Retry: changes nothing.

for at, name in ipairs(ARGV) do
  local record, deleted, expiring = unpack(KEYS, 3 * at - 2, 3 * at)
  local held = redis.call('HMGET', record, 'type', 'history')
  -- A value's expiry is the suffix of its version, which is the last one in the history.
  local ends_at = held[1] and string.match(held[2], '%.(%d+)$')
  if held[1] then
    redis.call('ZREM', deleted, name)
  end
  if ends_at then
    redis.call('ZADD', expiring, ends_at, name)
  else
    redis.call('ZREM', expiring, name)
  end
end
return 1
