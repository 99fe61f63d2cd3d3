#!lua flags=no-writes,allow-key-locking
-- Reads the ranks and scores of several members in one ranking.
--
-- KEYS and ARGV: see member-scores.lua.
--
-- Returns { 'ranks', { rank or false, stored score or false, ... }, entry count or false }, or as read-board.lua
--   says.
-- Retry: safe, read-only.
--
-- Needs from read-board.lua: checked, rank_mode
-- Needs from member-scores.lua: elements, revision, scores

local ranks = {}
for i, score in ipairs(scores) do
  local ahead = false
  if score and rank_mode ~= 'ordinal' then
    ahead = redis.call('ZCOUNT', KEYS[rank_mode == 'dense' and 4 or 2], '-inf', '(' .. score)
  elseif score then
    ahead = redis.call('ZRANK', KEYS[2], elements[i])
  end
  ranks[2 * i - 1], ranks[2 * i] = ahead and ahead + 1, score
end
return checked(revision, { 'ranks', ranks, ARGV[4] == '1' and redis.call('ZCARD', KEYS[2]) })
