#!lua flags=no-writes,allow-key-locking
-- Reads the ranks and scores of some members in one ranking: the second half of member-scores.lua, with its KEYS, ARGV and
-- variables.
--
-- Returns { 'ranks', { rank or false, stored score or false, ... }, entries or false } or { 'stale', board }.
--
-- The members have the revision of the board, so the board itself is read only when that is missing or another.
if revision ~= string.match(ARGV[1], '^%S+') then
  local board = redis.call('GET', KEYS[1])
  if board ~= ARGV[1] then return { 'stale', board } end
end
local ranks = {}
for i, score in ipairs(scores) do
  local ahead = false
  if score and ARGV[3] ~= 'ordinal' then ahead = redis.call('ZCOUNT', KEYS[ARGV[3] == 'dense' and 4 or 2], '-inf', '(' .. score)
  elseif score then ahead = redis.call('ZRANK', KEYS[2], elements[i]) end
  ranks[2 * i - 1], ranks[2 * i] = ahead and ahead + 1, score
end
return { 'ranks', ranks, ARGV[6] == '1' and redis.call('ZCARD', KEYS[2]) }
