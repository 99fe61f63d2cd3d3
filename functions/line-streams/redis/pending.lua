#!lua flags=no-writes,allow-key-locking
-- Reads unacknowledged messages, ordered by partition and id. The cost depends on the limit and, when filtering by
-- consumer, on the other consumers' messages in between.
--
-- KEYS[1]    group
-- KEYS[2..]  per partition: stream, held
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    consumer, or '' for all
-- ARGV[4]    limit
-- ARGV[5]    id to start at in the first partition
--
-- Returns { 'pending', { index of the partition in KEYS (from 1), id, consumer, deliveries, idle ms, ... } } or
--   { 'stale', group }.
-- Retry: safe, read-only.

local config = redis.call('HGET', KEYS[1], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local out = {}
local left = tonumber(ARGV[4])
for i = 1, (#KEYS - 1) / 2 do
  local from = i == 1 and ARGV[5] or '-'
  local ids, found = {}, {}
  if left > 0 then
    if ARGV[3] == '' then
      found = redis.call('XPENDING', KEYS[2 * i], ARGV[2], from, '+', left)
    else
      found = redis.call('XPENDING', KEYS[2 * i], ARGV[2], from, '+', left, ARGV[3])
    end
  end
  for n, entry in ipairs(found) do
    ids[n] = entry[1]
  end
  local records = #ids > 0 and redis.call('HMGET', KEYS[2 * i + 1], unpack(ids)) or {}
  for n, entry in ipairs(found) do
    local deliveries = string.match(records[n] or '- 0 -', '^%S+ (%S+)')
    for _, value in ipairs({ i, entry[1], entry[2], deliveries, entry[3] }) do
      out[#out + 1] = value
    end
  end
  left = left - #found
end
return { 'pending', out }
