#!lua flags=no-writes,allow-key-locking
-- Reads the ranks and scores of several members in one ranking.
--
-- KEYS and ARGV: see member-scores.lua.
--
-- Returns { 'ranks', { rank or false, stored score or false, ... }, entry count or false } or { 'stale', board }.
-- Retry: safe, read-only.
--
-- The members hash holds the board's revision, so the board is only read when that is missing or different.
--
-- Needs from member-scores.lua: elements, revision, scores

if revision ~= string.match(ARGV[1], '^%S+') then
  local board = redis.call('GET', KEYS[1])
  if board ~= ARGV[1] then
    return { 'stale', board }
  end
end
local ranks = {}
for i, score in ipairs(scores) do
  local ahead = false
  if score and ARGV[3] ~= 'ordinal' then
    ahead = redis.call('ZCOUNT', KEYS[ARGV[3] == 'dense' and 4 or 2], '-inf', '(' .. score)
  elseif score then
    ahead = redis.call('ZRANK', KEYS[2], elements[i])
  end
  ranks[2 * i - 1], ranks[2 * i] = ahead and ahead + 1, score
end
return { 'ranks', ranks, ARGV[6] == '1' and redis.call('ZCARD', KEYS[2]) }
