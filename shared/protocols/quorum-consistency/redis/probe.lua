#!lua flags=no-writes,allow-key-locking
-- Checks whether the node has its data.
--
-- KEYS[1..]  marks of all stripes
-- ARGV[1]    members
--
-- Returns 'voting', 'empty' or 'foreign'.
-- Retry: safe, changes nothing.

if redis.call('EXISTS', unpack(KEYS)) < #KEYS then
  return 'empty'
end
return redis.call('HGET', KEYS[1], 'members') == ARGV[1] and 'voting' or 'foreign'
