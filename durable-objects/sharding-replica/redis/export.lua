#!lua flags=no-writes,allow-key-locking
-- Reads whole records, in the form that import.lua takes.
--
-- KEYS[1..]  records, see functions/sharding-replica/redis/write.lua
-- ARGV[1]    bytes_max: once the values exceed this in total, no further record is returned
--
-- Returns per record { change, writes, version, type, value, expiry }, all null if the record does not exist.
-- Retry: safe, read-only.

local bytes_max = tonumber(ARGV[1])

local bytes = 0
local records = {}
for i, record in ipairs(KEYS) do
  records[i] = redis.call('HMGET', record, 'c', 'o', 'v', 't', 'b', 'x')
  bytes = bytes + #(records[i][5] or '')
  if bytes > bytes_max then
    break
  end
end
return records
