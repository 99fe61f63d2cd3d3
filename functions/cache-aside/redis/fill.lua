#!lua flags=allow-key-locking
-- Caches the entry that a read has loaded, unless the item was invalidated after the read got its grant (lease.lua).
--
-- KEYS[1]  data (string): the cached entry
-- KEYS[2]  lease (string): the grants, see lease.lua
-- ARGV[1]  token: identifies the read
-- ARGV[2]  grant that the read got before loading
-- ARGV[3]  entry to cache
-- ARGV[4]  entry_expires_at_ms: when the entry expires, by the clock that issues the grants
-- ARGV[5]  grant_ttl_ms: how long the grants of other reads stay valid
--
-- Returns 1 if the entry was cached, 0 if the grant is no longer valid.
-- Retry: safe, even when late: a grant works once, and an invalidation deletes it.

local data_key = KEYS[1]
local lease_key = KEYS[2]
local token = ARGV[1]
local grant = ARGV[2]
local entry = ARGV[3]
local entry_expires_at_ms = ARGV[4]
local grant_ttl_ms = ARGV[5]

local lease = redis.call('GETDEL', lease_key) or ''
if not string.find(lease .. ' ', ' ' .. token .. ' ' .. grant .. ' ', 1, true) then
  if lease ~= '' then
    redis.call('SET', lease_key, lease, 'PX', grant_ttl_ms)
  end
  return 0
end
redis.call('SET', data_key, entry, 'PXAT', entry_expires_at_ms)
return 1
