#!lua flags=allow-key-locking
-- Caches what a read has loaded, unless the item was invalidated after the read got its grant.
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the grants, see lease.lua
-- ARGV[1]  token: identifies the read
-- ARGV[2]  grant that the read got before loading
-- ARGV[3]  entry to cache
-- ARGV[4]  end_ms: when the entry expires, by the clock that issues the grants
-- ARGV[5]  kept_ms: how long the grants of other reads stay valid
--
-- Returns 1 if the entry was cached, 0 if the grant is no longer valid.
-- Retry: safe, even when late: a grant works once, and an invalidation deletes it.

local lease = redis.call('GETDEL', KEYS[2]) or ''
if not string.find(lease .. ' ', ' ' .. ARGV[1] .. ' ' .. ARGV[2] .. ' ', 1, true) then
  if lease ~= '' then
    redis.call('SET', KEYS[2], lease, 'PX', ARGV[5])
  end
  return 0
end
redis.call('SET', KEYS[1], ARGV[3], 'PXAT', ARGV[4])
return 1
