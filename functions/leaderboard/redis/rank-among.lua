#!lua flags=no-writes,allow-key-locking
-- Reads several members with their metadata, to rank them among themselves.
--
-- KEYS and ARGV: see member-scores.lua. KEYS[5] is the ranking's metadata, see read-metadata.lua.
--
-- Returns { 'among', { element, ... }, { stored score or false, ... }, { metadata or false, ... } } or a reply of
--   read-board.lua.
-- Retry: safe, read-only.
--
-- It does not read their ranks on the whole board, so a hundred members take no more commands than one.
--
-- Needs from read-board.lua: validated
-- Needs from member-scores.lua: elements, members, scores
-- Needs from read-metadata.lua: read_metadata

local metadata_key = KEYS[4]

local metadata_revision, metadata = read_metadata(metadata_key, members, scores)
return validated(metadata_revision, { 'among', elements, scores, metadata })
