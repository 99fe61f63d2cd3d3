#!lua flags=allow-key-locking
-- Renews a lease, so that other reads keep waiting for a load that is still running.
--
-- KEYS[1]  lease (string): the grants, see lease.lua; its TTL does not change
-- ARGV[1]  token: identifies the read
-- ARGV[2]  grant of that read
-- ARGV[3]  extra_ms: how long other reads wait in addition to the usual wait_ms (lease.lua)
--
-- Returns 1, or 0 if the grant is no longer valid.
-- Retry: safe, even when late: it never shortens a lease, and never restores a grant that was used or invalidated.

local lease_key = KEYS[1]
local token = ARGV[1]
local grant = ARGV[2]
local extra_ms = tonumber(ARGV[3])

local lease = redis.call('MGET', lease_key)[1] or ''
if not string.find(lease .. ' ', ' ' .. token .. ' ' .. grant .. ' ', 1, true) then
  return 0
end
local newest, grants = string.match(lease, '^(%d+)(.*)$')
local time = redis.call('TIME')
local renewed_us = tonumber(time[1]) * 1000000 + tonumber(time[2]) + extra_ms * 1000
if renewed_us > tonumber(newest) then
  redis.call('SET', lease_key, string.format('%.0f', renewed_us) .. grants, 'KEEPTTL')
end
return 1
