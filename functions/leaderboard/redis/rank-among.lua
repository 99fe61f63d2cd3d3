#!lua flags=no-writes,allow-key-locking
-- Reads some members with their metadata, for a ranking of their own: the second half of member-scores.lua, with its KEYS,
-- ARGV and variables.
--
-- Returns { 'among', { element, ... }, { stored score or false, ... }, { metadata or false, ... } } or { 'stale', board }.
--
-- It runs as many commands for a hundred members as for one. So it does not read their ranks in the whole board.
-- The metadata has the revision of the board, so the board itself is read only when that is missing or another.
local metadata = redis.call('HMGET', KEYS[4], '\255', unpack(members))
if table.remove(metadata, 1) ~= string.match(ARGV[1], '^%S+') then
  local board = redis.call('GET', KEYS[1])
  if board ~= ARGV[1] then return { 'stale', board } end
end
return { 'among', elements, scores, metadata }
