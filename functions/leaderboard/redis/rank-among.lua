#!lua flags=no-writes,allow-key-locking
-- Reads several members with their metadata, to rank them among themselves.
--
-- KEYS and ARGV: see member-scores.lua.
--
-- Returns { 'among', { element, ... }, { stored score or false, ... }, { metadata or false, ... } } or
--   { 'stale', board }.
-- Retry: safe, read-only.
--
-- It runs as many commands for a hundred members as for one, so it does not read their ranks on the whole board. The
-- metadata hash holds the board's revision, so the board is only read when that is missing or different.
--
-- Needs from member-scores.lua: elements, members, scores

local metadata = redis.call('HMGET', KEYS[4], '\255', unpack(members))
if table.remove(metadata, 1) ~= string.match(ARGV[1], '^%S+') then
  local board = redis.call('GET', KEYS[1])
  if board ~= ARGV[1] then
    return { 'stale', board }
  end
end
return { 'among', elements, scores, metadata }
