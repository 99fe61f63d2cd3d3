#!lua flags=no-writes,allow-key-locking
-- Reads the ranks and scores of several members in one ranking.
--
-- KEYS and ARGV: see member-scores.lua.
--
-- Returns { 'ranks', { rank or false, stored score or false, ... }, entry count or false }, or a reply of
--   read-board.lua.
-- Retry: safe, read-only.
--
-- Needs from read-board.lua: rank_mode, validated
-- Needs from member-scores.lua: elements, ranking_key, revision, scores

local scores_key = KEYS[4]
local counts_entries = ARGV[4] == '1'

local ranks = {}
for i, score in ipairs(scores) do
  local ahead = false
  if score and rank_mode ~= 'ordinal' then
    ahead = redis.call('ZCOUNT', rank_mode == 'dense' and scores_key or ranking_key, '-inf', '(' .. score)
  elseif score then
    ahead = redis.call('ZRANK', ranking_key, elements[i])
  end
  ranks[2 * i - 1], ranks[2 * i] = ahead and ahead + 1, score
end
return validated(revision, { 'ranks', ranks, counts_entries and redis.call('ZCARD', ranking_key) })
