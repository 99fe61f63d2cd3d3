#!lua flags=no-writes,allow-key-locking
-- Tells whether the node has its data.
-- KEYS    marks of all stripes
-- ARGV[1] members
-- Returns 'voting', 'empty' or 'foreign'. Changes nothing.
if redis.call('EXISTS', unpack(KEYS)) < #KEYS then return 'empty' end
return redis.call('HGET', KEYS[1], 'members') == ARGV[1] and 'voting' or 'foreign'
