#!lua flags=allow-key-locking
-- Appends dead letters to their partitions again, for this group only, because the other groups have already received
-- them.
--
-- KEYS[1]    operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]    group
-- KEYS[3]    dead
-- KEYS[4]    letters, see poll.lua
-- KEYS[5..]  streams, then their marks
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    group name
-- ARGV[5]    maximum of calls that a mark lists
-- ARGV[6..]  per letter: index of its stream (from 1), id
--
-- Returns { 'redriven', number that existed, whether a poll may be waiting, whether a partition is full and its letters
--   stay }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.

local group = redis.call('HMGET', KEYS[2], 'config', 'waiting')
if group[1] ~= ARGV[1] then
  return { 'stale', group[1] }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_awaited = tonumber(group[2] or 0) > now and 1 or 0
local known = redis.call('GET', KEYS[1])
if known then
  return { 'redriven', known, is_awaited, 0 }
end
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end

local revision = string.match(ARGV[1], '^%S+ (%S+)')
local streams = (#KEYS - 4) / 2
local redriven = 0
local runs = {}
local is_full = {}
for at = 6, #ARGV, 2 do
  local which = tonumber(ARGV[at])
  local name = ARGV[at + 1]
  local letter = not is_full[which] and redis.call('HGET', KEYS[4], name)
  local part = letter and cjson.decode(letter)
  local id = part and redis.pcall('XADD', KEYS[4 + which], '*', 'p', part[5], 'k', part[4], 'g', ARGV[4], 'r', revision)
  if type(id) == 'string' then
    redis.call('HDEL', KEYS[4], name)
    redis.call('ZREM', KEYS[3], name)
    local run = runs[which] or { first = id, count = 0 }
    runs[which], run.last, run.count = run, id, run.count + 1
    redriven = redriven + 1
  elseif id then
    is_full[which] = true
  end
end

for which, run in pairs(runs) do
  local mark = KEYS[4 + streams + which]
  local last, count, listed = string.match(redis.call('HGET', mark, 'redriven') or '0-0 0', '^(%S+) (%d+)(.*)$')
  listed = listed .. ';' .. table.concat({ run.first, run.last, run.count, ARGV[4], revision }, ' ')
  if select(2, string.gsub(listed, ';', '')) > tonumber(ARGV[5]) then
    local oldest_last, oldest_count, rest = string.match(listed, '^;%S+ (%S+) (%d+)[^;]*(.*)$')
    last = oldest_last
    count = count + oldest_count
    listed = rest
  end
  redis.pcall('HSET', mark, 'redriven', string.format('%s %d%s', last, tonumber(count), listed))
end
if redriven > 0 or next(is_full) == nil then
  redis.pcall('SET', KEYS[1], redriven, 'PXAT', ARGV[3])
end
return { 'redriven', redriven, is_awaited, next(is_full) and 1 or 0 }
