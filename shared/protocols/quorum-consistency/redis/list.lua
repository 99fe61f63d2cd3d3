#!lua flags=no-writes,allow-key-locking
-- Lists the names that start with a prefix, stripe by stripe.
--
-- KEYS[1]    mark (hash): the node's epoch and set of voters. Every stripe has one, and any of them will do
-- KEYS[2..]  the names in each stripe, from the stripe where the listing starts
-- ARGV[1]    members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]    prefix
-- ARGV[3]    the last known name in the first stripe, or ''
-- ARGV[4]    limit: maximum number of results
--
-- Returns { 'lists', epoch, born, name, ... }, { 'empty' } or { 'foreign' }. There are fewer names than the limit only
--   at the end of the last stripe.
-- Retry: safe, changes nothing.

local mark_key = KEYS[1]
local members = ARGV[1]
local prefix = ARGV[2]
local last_name = ARGV[3]
local limit = tonumber(ARGV[4])

local node_epoch, node_members, born = unpack(redis.call('HMGET', mark_key, 'epoch', 'members', 'born'))
if not node_epoch then
  return { 'empty' }
end
if node_members ~= members then
  return { 'foreign' }
end
local reply = { 'lists', node_epoch, born }
local remaining = limit
-- Names are ASCII.
local from = '[' .. prefix
local to = '(' .. prefix .. '\255'
for at = 2, #KEYS do
  local after = at == 2 and last_name ~= '' and '(' .. last_name
  local names = redis.call('ZRANGEBYLEX', KEYS[at], after or from, to, 'LIMIT', 0, remaining)
  for _, name in ipairs(names) do
    reply[#reply + 1] = name
  end
  remaining = remaining - #names
  if remaining == 0 then
    break
  end
end
return reply
