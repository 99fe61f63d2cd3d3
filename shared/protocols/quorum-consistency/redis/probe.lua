#!lua flags=no-writes,allow-key-locking
-- Checks whether the node has its data.
--
-- KEYS[1..]  marks of all stripes
-- ARGV[1]    members
--
-- Returns { 'voting', epoch, born }, { 'empty' } or { 'foreign' }.
-- Retry: safe, changes nothing.

local first_mark_key = KEYS[1]
local members = ARGV[1]

if redis.call('EXISTS', unpack(KEYS)) < #KEYS then
  return { 'empty' }
end
local node_members, node_epoch, born = unpack(redis.call('HMGET', first_mark_key, 'members', 'epoch', 'born'))
return node_members == members and { 'voting', node_epoch, born or '' } or { 'foreign' }
