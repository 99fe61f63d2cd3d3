#!lua flags=no-writes,allow-key-locking
-- Reads entries of one ranking, from a position or after an entry that may have moved since.
--
-- KEYS[1]  board
-- KEYS[2]  ranking
-- KEYS[3]  metadata
-- KEYS[4]  scores of the ranking
-- ARGV[1]  board as cached by the Worker
-- ARGV[2]  day as `<from_ms> <until_ms>`, or '' for the all-time ranking
-- ARGV[3]  rank mode
-- ARGV[4]  length of the place prefix before a member
-- ARGV[5]  limit
-- ARGV[6]  position of the first entry, or '' to continue after the last entry read
-- ARGV[7]  stored score of that entry
-- ARGV[8]  element of that entry
--
-- Returns { 'page', total, position of the first entry, number of strictly better entries,
--   { element, stored score, ... }, { metadata or false, ... } }, { 'stale', board } or { 'day', now }.
-- Retry: safe, read-only.
--
-- The metadata hash holds the board's revision, so the board is only read when that is missing or different. If the
-- last entry read is gone, a binary search among equal scores finds its position.

if ARGV[2] ~= '' then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local from_ms, until_ms = string.match(ARGV[2], '(%d+) (%d+)')
  if now < tonumber(from_ms) or now >= tonumber(until_ms) then
    return { 'day', now }
  end
end

-- Redis orders equal scores by bytes, but Lua compares strings by locale.
local function is_after(element, other)
  for i = 1, math.min(#element, #other) do
    local byte, other_byte = string.byte(element, i), string.byte(other, i)
    if byte ~= other_byte then
      return byte > other_byte
    end
  end
  return #element > #other
end

local function position_after(score, element)
  local stored = redis.call('ZSCORE', KEYS[2], element)
  if stored and stored - score == 0 then
    return redis.call('ZRANK', KEYS[2], element) + 1
  end
  local low = redis.call('ZCOUNT', KEYS[2], '-inf', '(' .. score)
  local high = low + redis.call('ZCOUNT', KEYS[2], score, score)
  while low < high do
    local middle = math.floor((low + high) / 2)
    if is_after(redis.call('ZRANGE', KEYS[2], middle, middle)[1], element) then
      high = middle
    else
      low = middle + 1
    end
  end
  return low
end

local from = ARGV[6] ~= '' and tonumber(ARGV[6]) or position_after(ARGV[7], ARGV[8])
local limit = tonumber(ARGV[5])
local entries = redis.call('ZRANGE', KEYS[2], from, from + limit - 1, 'WITHSCORES')
local is_end = #entries < 2 * limit and (#entries > 0 or from == 0)
local total = is_end and from + #entries / 2 or redis.call('ZCARD', KEYS[2])
local better = from
local members = {}
local metadata = { false }
for i = 1, #entries, 2 do
  members[#members + 1] = string.sub(entries[i], ARGV[4] + 1)
end
if #members > 0 then
  metadata = redis.call('HMGET', KEYS[3], '\255', unpack(members))
end
if table.remove(metadata, 1) ~= string.match(ARGV[1], '^%S+') then
  local board = redis.call('GET', KEYS[1])
  if board ~= ARGV[1] then
    return { 'stale', board }
  end
end
if ARGV[3] ~= 'ordinal' and #members > 0 then
  better = redis.call('ZCOUNT', KEYS[ARGV[3] == 'dense' and 4 or 2], '-inf', '(' .. entries[2])
end
return { 'page', total, from, better, entries, metadata }
