#!lua flags=no-writes,allow-key-locking
-- Reads a member and its neighbours in one ranking. Near the top or bottom, the other side gets more entries.
--
-- KEYS[1]  board
-- KEYS[2]  ranking
-- KEYS[3]  metadata
-- KEYS[4]  members
-- KEYS[5]  scores of the ranking
-- ARGV[1]  board, see read-board.lua
-- ARGV[2]  day
-- ARGV[3]  ranking id
-- ARGV[4]  member
-- ARGV[5]  radius
--
-- Returns { 'page', ... } as in page.lua, { 'no_such_member' }, or as read-board.lua says.
-- Retry: safe, read-only.
--
-- Needs from read-board.lua: checked, rank_mode, tie

local element = ARGV[4]
local skip = 0
if tie ~= 'member' then
  element = ''
  for place, id in string.gmatch(redis.call('HGET', KEYS[4], ARGV[4]) or '', '%S+ (%S+) ([^;]+);') do
    if id == ARGV[3] then
      element, skip = place .. ':' .. ARGV[4], #place + 1
    end
  end
end

local position = redis.call('ZRANK', KEYS[2], element)
if not position then
  return checked(false, { 'no_such_member' })
end
local total = redis.call('ZCARD', KEYS[2])
local size = 2 * ARGV[5] + 1
local from = math.max(0, math.min(position - ARGV[5], total - size))
local entries = redis.call('ZRANGE', KEYS[2], from, from + size - 1, 'WITHSCORES')
local better = from
local members = {}
if rank_mode ~= 'ordinal' then
  better = redis.call('ZCOUNT', KEYS[rank_mode == 'dense' and 5 or 2], '-inf', '(' .. entries[2])
end
for i = 1, #entries, 2 do
  members[#members + 1] = string.sub(entries[i], skip + 1)
end
local metadata = redis.call('HMGET', KEYS[3], '\255', unpack(members))
local revision = table.remove(metadata, 1)
return checked(revision, { 'page', total, from, better, entries, metadata })
