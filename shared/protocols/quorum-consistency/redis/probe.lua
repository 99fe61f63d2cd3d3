#!lua flags=no-writes,allow-key-locking
-- Checks whether the node has its data.
--
-- KEYS[1..]  marks of all stripes
-- ARGV[1]    members
--
-- Returns { 'voting', epoch, born }, { 'empty' } or { 'foreign' }.
-- Retry: safe, changes nothing.

if redis.call('EXISTS', unpack(KEYS)) < #KEYS then
  return { 'empty' }
end
local mark = redis.call('HMGET', KEYS[1], 'members', 'epoch', 'born')
return mark[1] == ARGV[1] and { 'voting', mark[2], mark[3] or '' } or { 'foreign' }
