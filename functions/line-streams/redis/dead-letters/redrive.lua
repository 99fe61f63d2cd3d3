#!lua flags=allow-key-locking
-- Appends dead letters to their partitions again, for this group only, because the other groups have already received
-- them.
--
-- KEYS[1]    operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]    group (hash): the group's config and consumers
-- KEYS[3]    dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[4]    letters (hash): the dead letters by id, see add.lua
-- KEYS[5..]  the partitions' streams, then their marks (hashes that record the redriven ranges)
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    group name
-- ARGV[5]    maximum number of redriven ranges that a mark lists individually
-- ARGV[6]    bytes_max: no further letter is read once they add up to this
-- ARGV[7..]  per letter: index of its stream (from 1), id
--
-- Returns { 'redriven', number that existed, whether a poll may be waiting, whether a full partition kept some from
--   being redriven, number of ids left for another call }; or, without any change,
--   { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local group_key = KEYS[2]
local dead_key = KEYS[3]
local letters_key = KEYS[4]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local group_name = ARGV[4]
local runs_max = tonumber(ARGV[5])
local bytes_left = tonumber(ARGV[6])

local config, waiting_until_ms = unpack(redis.call('HMGET', group_key, 'config', 'waiting'))
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
local has_waiter = tonumber(waiting_until_ms or 0) > now and 1 or 0
local recorded = redis.call('GET', operation_key)
if recorded then
  local count, left = string.match(recorded, '^(%d+) (%d+)$')
  return { 'redriven', count, has_waiter, 0, left }
end
if now > expires_at_ms then
  return { 'expired', now }
end

local revision = string.match(cached_config, '^%S+ (%S+)')
local stream_count = (#KEYS - 4) / 2
local redriven = 0
local runs = {}
local is_full = {}
local ids_left = (#ARGV - 6) / 2
for at = 7, #ARGV, 2 do
  if bytes_left <= 0 then
    break
  end
  ids_left = ids_left - 1
  local stream_index = tonumber(ARGV[at])
  local name = ARGV[at + 1]
  local letter = not is_full[stream_index] and redis.call('HGET', letters_key, name)
  local fields = letter and cjson.decode(letter)
  local entry = fields and { 'p', fields[5], 'k', fields[4], 'g', group_name, 'r', revision, 'f', fields[8] or name }
  local id = entry and redis.pcall('XADD', KEYS[4 + stream_index], '*', unpack(entry))
  if type(id) == 'string' then
    redis.call('HDEL', letters_key, name)
    redis.call('ZREM', dead_key, name)
    local run = runs[stream_index] or { first = id, count = 0 }
    runs[stream_index], run.last, run.count = run, id, run.count + 1
    redriven = redriven + 1
    bytes_left = bytes_left - #letter
  elseif id then
    is_full[stream_index] = true
  end
end

-- Each mark lists the redriven ranges, so that they can be subtracted from the other groups' lag.
for stream_index, run in pairs(runs) do
  local mark_key = KEYS[4 + stream_count + stream_index]
  local last, count, listed = string.match(redis.call('HGET', mark_key, 'redriven') or '0-0 0', '^(%S+) (%d+)(.*)$')
  listed = listed .. ';' .. table.concat({ run.first, run.last, run.count, group_name, revision }, ' ')
  if select(2, string.gsub(listed, ';', '')) > runs_max then
    local oldest_last, oldest_count, rest = string.match(listed, '^;%S+ (%S+) (%d+)[^;]*(.*)$')
    last = oldest_last
    count = count + oldest_count
    listed = rest
  end
  redis.pcall('HSET', mark_key, 'redriven', string.format('%s %d%s', last, tonumber(count), listed))
end
if redriven > 0 or next(is_full) == nil then
  redis.pcall('SET', operation_key, redriven .. ' ' .. ids_left, 'PXAT', result_until_ms)
end
return { 'redriven', redriven, has_waiter, next(is_full) and 1 or 0, ids_left }
