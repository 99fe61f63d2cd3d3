#!lua flags=no-writes,allow-key-locking
-- Reads records, with the slot's ownership mark and the stripe's sequence number, which show whether this database may
-- serve them.
--
-- KEYS[1..]  per read: stripe, record; see write.lua
-- ARGV[1]    bytes_max: once the values exceed this in total, no further value is returned; -1 returns none at all
-- ARGV[2..]  per read: its slot
--
-- Returns per read { mark, last sequence number of the stripe, change, version, type, value }, with null for missing
--   parts. An omitted value is null but still has its version. If the key expires, its expiry and the current time
--   follow.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from expiring.lua: parse_expiry

local bytes_max = ARGV[1]

local bytes = 0
local replies = {}
local now = nil

for i = 1, #KEYS / 2 do
  local mark, last = unpack(redis.call('HMGET', KEYS[2 * i - 1], ARGV[i + 1], 'last'))
  local change, version, content_type, value, expiry_field =
    unpack(redis.call('HMGET', KEYS[2 * i], 'c', 'v', 't', 'b', 'x'))
  local expires_at, expiring_version = parse_expiry(change, expiry_field)
  if expires_at then
    now, version = now or now_ms(), expiring_version
    if expires_at <= now then
      version, value = false, false
    end
  end
  bytes = bytes + #(value or '')
  if bytes > tonumber(bytes_max) and (i > 1 or bytes_max == '-1') then
    value = false
  end
  replies[i] = { mark, last, change, version, content_type, value, expires_at, expires_at and now }
end
return replies
