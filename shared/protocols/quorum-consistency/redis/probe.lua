#!lua flags=no-writes,allow-key-locking
-- Checks whether the node still has its data and can vote.
--
-- KEYS[1..]  the mark (hash) of every stripe: the node's epoch and set of voters
-- ARGV[1]    members: ids of the voters. The call is rejected if the node has stored a different set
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
