#!lua flags=no-writes,allow-key-locking
-- Fragment: looks up several members in one ranking, for ranks.lua and rank-among.lua.
--
-- KEYS[1]    board
-- KEYS[2]    ranking
-- KEYS[3]    members
-- KEYS[4]    metadata for rank-among.lua, scores of the ranking for ranks.lua
-- ARGV[1]    board as cached by the Worker
-- ARGV[2]    day as `<from_ms> <until_ms>`, or '' for the all-time ranking
-- ARGV[3]    rank mode
-- ARGV[4]    tie
-- ARGV[5]    ranking id
-- ARGV[6]    1 to count the entries, otherwise 0
-- ARGV[7..]  members
--
-- Returns { 'day', now } if the day has changed. Otherwise `elements` and `scores` hold the members' entries, with a
--   score of false for those not in the ranking, and `revision` is the board's revision if known.
-- Retry: safe, read-only.
--
-- Defines: elements, members, revision, scores

if ARGV[2] ~= '' then
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  local from_ms, until_ms = string.match(ARGV[2], '(%d+) (%d+)')
  if now < tonumber(from_ms) or now >= tonumber(until_ms) then
    return { 'day', now }
  end
end

local members = { unpack(ARGV, 7) }
local elements = members
local scores = {}
local revision = nil
if ARGV[4] == 'member' then
  scores = redis.call('ZMSCORE', KEYS[2], unpack(members))
else
  local records = redis.call('HMGET', KEYS[3], '\255', unpack(members))
  elements, revision = {}, string.match(table.remove(records, 1) or '', '%S+$')
  for i, record in ipairs(records) do
    elements[i], scores[i] = '', false
    for score, place, id in string.gmatch(record or '', '(%S+) (%S+) ([^;]+);') do
      if id == ARGV[5] then
        elements[i], scores[i] = place .. ':' .. members[i], score
      end
    end
  end
end
