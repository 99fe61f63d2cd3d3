#!lua flags=no-writes,allow-key-locking
-- Lists the names that start with a prefix, stripe by stripe.
--
-- KEYS[1]    mark of any stripe
-- KEYS[2..]  the names in each stripe, from the stripe where the listing starts
-- ARGV[1]    members
-- ARGV[2]    prefix
-- ARGV[3]    the last known name in the first stripe, or ''
-- ARGV[4]    limit
--
-- Returns { 'lists', epoch, born, name, ... }, { 'empty' } or { 'foreign' }. There are fewer names than the limit only
--   at the end of the last stripe.
-- Retry: safe, changes nothing.

local mark = redis.call('HMGET', KEYS[1], 'epoch', 'members', 'born')
if not mark[1] then
  return { 'empty' }
end
if mark[2] ~= ARGV[1] then
  return { 'foreign' }
end
local reply = { 'lists', mark[1], mark[3] }
local left = tonumber(ARGV[4])
-- Names are ASCII.
local from = '[' .. ARGV[2]
local to = '(' .. ARGV[2] .. '\255'
for at = 2, #KEYS do
  local after = at == 2 and ARGV[3] ~= '' and '(' .. ARGV[3]
  local names = redis.call('ZRANGEBYLEX', KEYS[at], after or from, to, 'LIMIT', 0, left)
  for _, name in ipairs(names) do
    reply[#reply + 1] = name
  end
  left = left - #names
  if left == 0 then
    break
  end
end
return reply
