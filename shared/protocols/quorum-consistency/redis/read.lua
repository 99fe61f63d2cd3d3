#!lua flags=no-writes,allow-key-locking
-- Reads what a node holds under a name.
--
-- KEYS[1]  record
-- KEYS[2]  mark of its stripe
-- ARGV[1]  members
-- ARGV[2]  longest value to return, or ''
--
-- Returns { 'holds', epoch, ballot, history, ops, type, value, now_ms }, { 'too_large' }, { 'empty' } or { 'foreign' }.
--   type and value are missing if there is no content, and now_ms if the value does not expire.
-- Retry: safe, changes nothing.

local mark = redis.call('HMGET', KEYS[2], 'epoch', 'members', 'floor')
if not mark[1] then
  return { 'empty' }
end
if mark[2] ~= ARGV[1] then
  return { 'foreign' }
end
local held = redis.call('HMGET', KEYS[1], 'accepted', 'history', 'ops', 'type', 'value')
if held[5] and ARGV[2] ~= '' and #held[5] > tonumber(ARGV[2]) then
  return { 'too_large' }
end
local reply = { 'holds', mark[1], held[1] or '', held[2] or mark[3], held[3] or '', held[4], held[5] }
-- The version, which is the last one in the history, ends with the time of expiry.
if held[4] and string.find(held[2], '%.%d+$') then
  local time = redis.call('TIME')
  reply[8] = time[1] * 1000 + math.floor(time[2] / 1000)
end
return reply
