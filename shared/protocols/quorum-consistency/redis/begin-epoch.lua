#!lua flags=allow-key-locking
-- Starts an epoch in all stripes that are still in an earlier one.
--
-- KEYS[1..]  marks of all stripes
-- ARGV[1]    members
-- ARGV[2]    epoch, or '' to change nothing
-- ARGV[3]    id of this node
--
-- Returns { 'voting', latest epoch }, { 'empty' } or { 'foreign' }. It is also 'foreign' if the epoch lists a different
--   node under this id.
-- Retry: changes nothing.

local latest = ''
local own = ' ' .. ARGV[3] .. '='
for at, key in ipairs(KEYS) do
  local mark = redis.call('HMGET', key, 'epoch', 'members', 'born')
  if not mark[1] then
    return { 'empty' }
  end
  if mark[2] ~= ARGV[1] then
    return { 'foreign' }
  end
  if string.find(ARGV[2], own, 1, true) and not string.find(ARGV[2], own .. (mark[3] or ''), 1, true) then
    return { 'foreign' }
  end
  if ARGV[2] > mark[1] then
    redis.call('HSET', key, 'epoch', ARGV[2])
  end
  if mark[1] > latest then
    latest = mark[1]
  end
end
return { 'voting', ARGV[2] > latest and ARGV[2] or latest }
