#!lua flags=no-writes,allow-key-locking
-- Reads several members with their metadata, to rank them among themselves.
--
-- KEYS and ARGV: see member-scores.lua.
--
-- Returns { 'among', { element, ... }, { stored score or false, ... }, { metadata or false, ... } } or
--   as read-board.lua says.
-- Retry: safe, read-only.
--
-- It runs as many commands for a hundred members as for one, so it does not read their ranks on the whole board.
--
-- Needs from read-board.lua: checked
-- Needs from member-scores.lua: elements, members, scores

local metadata = redis.call('HMGET', KEYS[4], '\255', unpack(members))
local revision = table.remove(metadata, 1)
return checked(revision, { 'among', elements, scores, metadata })
