#!lua flags=allow-key-locking
-- Appends dead letters to their partitions again, for this group only: the other groups have received them.
--
-- KEYS[1] operation  [2] group  [3] dead  [4] letters (see poll.lua); then streams; then their marks
-- ARGV[1] group as the Worker has cached it  [2] expires_at_ms  [3] answer_until_ms  [4] group's name  [5] calls that a mark lists;
--   then for each: which stream (from 1), id
--
-- Returns { 'redriven', how many there were, a poll may wait, a partition is full: its letters stay } or, if nothing was done,
--   { 'stale', group }, { 'expired', now }.
--
-- A repeat finds its operation and gets the first answer. The operation is kept until answer_until_ms, all else has no TTL.
local group = redis.call('HMGET', KEYS[2], 'config', 'waiting')
if group[1] ~= ARGV[1] then return { 'stale', group[1] } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local is_awaited = tonumber(group[2] or 0) > now and 1 or 0
local known = redis.call('GET', KEYS[1])
if known then return { 'redriven', known, is_awaited, 0 } end
if now > tonumber(ARGV[2]) then return { 'expired', now } end

local revision, streams = string.match(ARGV[1], '^%S+ (%S+)'), (#KEYS - 4) / 2
local redriven, runs, is_full = 0, {}, {}
for at = 6, #ARGV, 2 do
  local which, name = tonumber(ARGV[at]), ARGV[at + 1]
  local letter = not is_full[which] and redis.call('HGET', KEYS[4], name)
  local part = letter and cjson.decode(letter)
  local id = part and redis.pcall('XADD', KEYS[4 + which], '*', 'p', part[5], 'k', part[4], 'g', ARGV[4], 'r', revision)
  if type(id) == 'string' then
    redis.call('HDEL', KEYS[4], name)
    redis.call('ZREM', KEYS[3], name)
    local run = runs[which] or { first = id, count = 0 }
    runs[which], run.last, run.count = run, id, run.count + 1
    redriven = redriven + 1
  elseif id then is_full[which] = true end
end

for which, run in pairs(runs) do
  local mark = KEYS[4 + streams + which]
  local last, count, listed = string.match(redis.call('HGET', mark, 'redriven') or '0-0 0', '^(%S+) (%d+)(.*)$')
  listed = listed .. ';' .. table.concat({ run.first, run.last, run.count, ARGV[4], revision }, ' ')
  if select(2, string.gsub(listed, ';', '')) > tonumber(ARGV[5]) then
    local oldest_last, oldest_count, rest = string.match(listed, '^;%S+ (%S+) (%d+)[^;]*(.*)$')
    last, count, listed = oldest_last, count + oldest_count, rest
  end
  redis.pcall('HSET', mark, 'redriven', string.format('%s %d%s', last, tonumber(count), listed))
end
if redriven > 0 or next(is_full) == nil then redis.pcall('SET', KEYS[1], redriven, 'PXAT', ARGV[3]) end
return { 'redriven', redriven, is_awaited, next(is_full) and 1 or 0 }
