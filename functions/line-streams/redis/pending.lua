#!lua flags=no-writes,allow-key-locking
-- Reads unacknowledged messages, ordered by partition and id. The cost depends on the limit and, when filtering by
-- consumer, on the other consumers' messages in between.
--
-- KEYS[1]    group (hash): the group's config and consumers
-- KEYS[2..]  per partition: stream, held (hash: the latest delivery of each pending message)
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    consumer, or '' for all
-- ARGV[4]    limit: maximum number of results
-- ARGV[5]    id to start at in the first partition
--
-- Returns { 'pending', { index of the partition in KEYS (from 1), id, consumer, deliveries, idle ms, ... } } or
--   { 'stale', group }.
-- Retry: safe, read-only.

local group_key = KEYS[1]
local cached_config = ARGV[1]
local group_name = ARGV[2]
local consumer = ARGV[3]
local limit = tonumber(ARGV[4])
local start_id = ARGV[5]

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local rows = {}
local remaining = limit
for i = 1, (#KEYS - 1) / 2 do
  local from = i == 1 and start_id or '-'
  local ids, entries = {}, {}
  if remaining > 0 then
    if consumer == '' then
      entries = redis.call('XPENDING', KEYS[2 * i], group_name, from, '+', remaining)
    else
      entries = redis.call('XPENDING', KEYS[2 * i], group_name, from, '+', remaining, consumer)
    end
  end
  for n, entry in ipairs(entries) do
    ids[n] = entry[1]
  end
  local records = #ids > 0 and redis.call('HMGET', KEYS[2 * i + 1], unpack(ids)) or {}
  for n, entry in ipairs(entries) do
    local deliveries = string.match(records[n] or '- 0 -', '^%S+ (%S+)')
    for _, value in ipairs({ i, entry[1], entry[2], deliveries, entry[3] }) do
      rows[#rows + 1] = value
    end
  end
  remaining = remaining - #entries
end
return { 'pending', rows }
