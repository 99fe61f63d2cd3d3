#!lua flags=allow-key-locking
-- Releases a grant, so that the next read does not have to wait.
--
-- KEYS[1]  lease (string): the grants, see lease.lua; its TTL does not change
-- ARGV[1]  token: identifies the read
-- ARGV[2]  grant of that read
--
-- Returns 1 if the grant was deleted, 0 if it was already gone.
-- Retry: safe, even when late: it deletes no other grant.

local lease_key = KEYS[1]
local token = ARGV[1]
local grant = ARGV[2]

local lease = redis.call('MGET', lease_key)[1] or ''
local own_grant = ' ' .. token .. ' ' .. grant
local first, last = string.find(lease .. ' ', own_grant .. ' ', 1, true)
if not first then
  return 0
end
local newest, others = string.match(string.sub(lease, 1, first - 1) .. string.sub(lease, last), '^(%d+)(.*)$')
if others == '' then
  redis.call('DEL', lease_key)
else
  -- Grants are listed oldest first. If the newest was released, clear `<newest>` so that the next read does not wait.
  if last > #lease then
    newest = '0'
  end
  redis.call('SET', lease_key, newest .. others, 'KEEPTTL')
end
return 1
