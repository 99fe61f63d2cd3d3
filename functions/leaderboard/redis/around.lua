#!lua flags=no-writes,allow-key-locking
-- Reads a member and its neighbors in one ranking. Near the top or bottom, the other side gets more entries.
--
-- KEYS[1]  board (string): the board's configuration
-- KEYS[2]  ranking (sorted set): the entries, best first
-- KEYS[3]  metadata (hash): each member's metadata
-- KEYS[4]  members (hash): each member's scores and tiebreakers
-- KEYS[5]  scores (sorted set): the ranking's distinct scores, for dense ranks
-- KEYS[6]  the ranking's metadata, see read-metadata.lua
-- ARGV[1]  board config as cached by the Worker, see read-board.lua
-- ARGV[2]  the current day's time range, see read-board.lua
-- ARGV[3]  ranking id
-- ARGV[4]  member
-- ARGV[5]  radius: number of neighbors on each side
--
-- Returns { 'page', ... } as in page.lua, { 'no_such_member' }, or a reply of read-board.lua.
-- Retry: safe, read-only.
--
-- Needs from read-board.lua: rank_mode, tie, validated
-- Needs from read-metadata.lua: read_metadata

local ranking_key = KEYS[2]
local metadata_key = KEYS[3]
local members_key = KEYS[4]
local scores_key = KEYS[5]
local ranking_id = ARGV[3]
local member = ARGV[4]
local radius = ARGV[5]

local element = member
local prefix_length = 0
if tie ~= 'member' then
  element = ''
  for place, id in string.gmatch(redis.call('HGET', members_key, member) or '', '%S+ (%S+) ([^;]+);') do
    if id == ranking_id then
      element, prefix_length = place .. ':' .. member, #place + 1
    end
  end
end

local position = redis.call('ZRANK', ranking_key, element)
if not position then
  return validated(false, { 'no_such_member' })
end
local total = redis.call('ZCARD', ranking_key)
local size = 2 * radius + 1
local from = math.max(0, math.min(position - radius, total - size))
local entries = redis.call('ZRANGE', ranking_key, from, from + size - 1, 'WITHSCORES')
local better_count = from
local members = {}
local scores = {}
if rank_mode ~= 'ordinal' then
  better_count = redis.call('ZCOUNT', rank_mode == 'dense' and scores_key or ranking_key, '-inf', '(' .. entries[2])
end
for i = 1, #entries, 2 do
  members[#members + 1] = string.sub(entries[i], prefix_length + 1)
  scores[#members] = entries[i + 1]
end
local revision, metadata = read_metadata(metadata_key, members, scores)
return validated(revision, { 'page', total, from, better_count, entries, metadata })
