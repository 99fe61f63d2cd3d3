#!lua flags=allow-key-locking
-- Promises a ballot: from now on the node accepts nothing under a lower one.
--
-- KEYS[1]  record
-- KEYS[2]  mark of its stripe
-- ARGV[1]  members
-- ARGV[2]  latest epoch known to the caller
-- ARGV[3]  ballot
-- ARGV[4]  'value' to return the value, or ''
-- ARGV[5]  promise_ms: TTL of a promise for a key without a record
-- ARGV[6]  id of this node
-- ARGV[7]  1 to promise nothing for a key without a record
-- ARGV[8]  1 to return the time
--
-- Returns one of:
-- * { 'promised', epoch, ballot, history, ops, type, value, now_ms }. type and value are false if there is no content,
--   value is '' without ARGV[4], and now_ms is omitted without ARGV[8] unless the value expires.
-- * { 'absent', epoch } if ARGV[7] applied.
-- * { 'outbid', promised } if an equal or higher ballot was promised.
-- * { 'empty' } or { 'foreign' }. It is also 'foreign' if the epoch lists a different node under this id.
-- Retry: returns 'outbid', because of the first call's promise.

local mark = redis.call('HMGET', KEYS[2], 'epoch', 'members', 'floor', 'born')
if not mark[1] then
  return { 'empty' }
end
if mark[2] ~= ARGV[1] then
  return { 'foreign' }
end
if ARGV[2] > mark[1] then
  local own = ' ' .. ARGV[6] .. '='
  if string.find(ARGV[2], own, 1, true) and not string.find(ARGV[2], own .. (mark[4] or ''), 1, true) then
    return { 'foreign' }
  end
  mark[1] = ARGV[2]
  redis.call('HSET', KEYS[2], 'epoch', mark[1])
end
local held = redis.call('HMGET', KEYS[1], 'promised', 'accepted', 'history', 'ops', 'type', ARGV[4])
if not held[2] and ARGV[7] == '1' then
  return { 'absent', mark[1] }
end
local promised = held[1] or ''
if not held[2] and mark[3] > promised then
  promised = mark[3]
end
if ARGV[3] <= promised then
  return { 'outbid', promised }
end
redis.call('HSET', KEYS[1], 'promised', ARGV[3])
if not held[2] then
  redis.call('PEXPIRE', KEYS[1], ARGV[5])
end
local reply =
  { 'promised', mark[1], held[2] or '', held[3] or mark[3], held[4] or '', held[5], held[5] and (held[6] or '') }
-- The version, which is the last one in the history, ends with the time of expiry.
if ARGV[8] == '1' or (held[5] and string.find(held[3], '%.%d+$')) then
  local time = redis.call('TIME')
  reply[8] = time[1] * 1000 + math.floor(time[2] / 1000)
end
return reply
