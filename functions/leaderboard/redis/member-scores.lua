#!lua flags=no-writes,allow-key-locking
-- Fragment: looks up several members in one ranking, for ranks.lua and rank-among.lua.
--
-- KEYS[1]    board (string): the board's configuration
-- KEYS[2]    ranking (sorted set): the entries, best first
-- KEYS[3]    members (hash): each member's scores and tiebreakers
-- KEYS[4]    metadata for rank-among.lua, scores of the ranking for ranks.lua
-- ARGV[1]    board config as cached by the Worker, see read-board.lua
-- ARGV[2]    the current day's time range, see read-board.lua
-- ARGV[3]    ranking id
-- ARGV[4]    1 to count the entries, otherwise 0
-- ARGV[5..]  members
--
-- `elements` and `scores` hold each member's sorted set element and score. The score is false if the member is not in
-- the ranking. `revision` is the board's revision if known.
--
-- Needs from read-board.lua: tie
-- Defines: elements, members, ranking_key, revision, scores

local ranking_key = KEYS[2]
local members_key = KEYS[3]
local ranking_id = ARGV[3]

local members = { unpack(ARGV, 5) }
local elements = members
local scores = {}
local revision = nil
if tie == 'member' then
  scores = redis.call('ZMSCORE', ranking_key, unpack(members))
else
  local records = redis.call('HMGET', members_key, '\255', unpack(members))
  elements, revision = {}, string.match(table.remove(records, 1) or '', '%S+$')
  for i, record in ipairs(records) do
    elements[i], scores[i] = '', false
    for score, place, id in string.gmatch(record or '', '(%S+) (%S+) ([^;]+);') do
      if id == ranking_id then
        elements[i], scores[i] = place .. ':' .. members[i], score
      end
    end
  end
end
