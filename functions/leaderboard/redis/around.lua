#!lua flags=no-writes,allow-key-locking
-- Reads a member and its neighbours in one ranking. Near the top or bottom, the other side gets more entries.
--
-- KEYS[1]  board
-- KEYS[2]  ranking
-- KEYS[3]  metadata
-- KEYS[4]  members
-- KEYS[5]  scores of the ranking
-- ARGV[1]  board as cached by the Worker
-- ARGV[2]  day as `<from_ms> <until_ms>`, or '' for the all-time ranking
-- ARGV[3]  rank mode
-- ARGV[4]  tie
-- ARGV[5]  ranking id
-- ARGV[6]  member
-- ARGV[7]  radius
--
-- Returns { 'page', ... } as in page.lua, { 'no_such_member' }, { 'stale', board } or { 'day', now }.
-- Retry: safe, read-only.

if ARGV[2] ~= '' then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local from_ms, until_ms = string.match(ARGV[2], '(%d+) (%d+)')
  if now < tonumber(from_ms) or now >= tonumber(until_ms) then
    return { 'day', now }
  end
end

local element = ARGV[6]
local skip = 0
if ARGV[4] ~= 'member' then
  element = ''
  for place, id in string.gmatch(redis.call('HGET', KEYS[4], ARGV[6]) or '', '%S+ (%S+) ([^;]+);') do
    if id == ARGV[5] then
      element, skip = place .. ':' .. ARGV[6], #place + 1
    end
  end
end

-- The metadata hash holds the board's revision, so the board is only read when that is missing or different.
local function stale(revision)
  if revision == string.match(ARGV[1], '^%S+') then
    return nil
  end
  local board = redis.call('GET', KEYS[1])
  return board ~= ARGV[1] and { 'stale', board } or nil
end

local position = redis.call('ZRANK', KEYS[2], element)
if not position then
  return stale(false) or { 'no_such_member' }
end
local total = redis.call('ZCARD', KEYS[2])
local size = 2 * ARGV[7] + 1
local from = math.max(0, math.min(position - ARGV[7], total - size))
local entries = redis.call('ZRANGE', KEYS[2], from, from + size - 1, 'WITHSCORES')
local better = from
local members = {}
if ARGV[3] ~= 'ordinal' then
  better = redis.call('ZCOUNT', KEYS[ARGV[3] == 'dense' and 5 or 2], '-inf', '(' .. entries[2])
end
for i = 1, #entries, 2 do
  members[#members + 1] = string.sub(entries[i], skip + 1)
end
local metadata = redis.call('HMGET', KEYS[3], '\255', unpack(members))
return stale(table.remove(metadata, 1)) or { 'page', total, from, better, entries, metadata }
