#!lua flags=allow-key-locking
-- Starts an epoch in all stripes that are still in an earlier one.
--
-- KEYS[1..]  the mark (hash) of every stripe: the node's epoch and set of voters
-- ARGV[1]    members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]    epoch, or '' to change nothing
-- ARGV[3]    id of this node
--
-- Returns { 'voting', latest epoch }, { 'empty' } or { 'foreign' }. It is also 'foreign' if the epoch lists a different
--   node under this id.
-- Retry: changes nothing.

local members = ARGV[1]
local epoch = ARGV[2]
local node_id = ARGV[3]

local latest = ''
local node_prefix = ' ' .. node_id .. '='
for _, key in ipairs(KEYS) do
  local node_epoch, node_members, born = unpack(redis.call('HMGET', key, 'epoch', 'members', 'born'))
  if not node_epoch then
    return { 'empty' }
  end
  if node_members ~= members then
    return { 'foreign' }
  end
  if string.find(epoch, node_prefix, 1, true) and not string.find(epoch, node_prefix .. (born or ''), 1, true) then
    return { 'foreign' }
  end
  if epoch > node_epoch then
    redis.call('HSET', key, 'epoch', epoch)
  end
  if node_epoch > latest then
    latest = node_epoch
  end
end
return { 'voting', epoch > latest and epoch or latest }
