#!lua flags=allow-key-locking
-- Deletes expired values, each under the ballot that directly follows its own (expiry.ts).
--
-- KEYS[1..]  per value: record, mark of its stripe, the stripe's names of deleted records, its names of expiring values
-- ARGV[1]    members
-- ARGV[2]    fences_kept_ms: how much longer a tombstone with fencing tokens is retained
-- ARGV[3..]  per value: ballot of the epoch, ballot of the value, ballot of its deletion, name
--
-- Returns { 'deleted', promised, ... }, { 'empty' } or { 'foreign' }. `promised` is false for a value whose deletion
--   the node holds, otherwise the ballot that it has promised.
-- Retry: changes nothing and returns the same result.

local reply = { 'deleted' }
local marks = {}
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for at = 1, #KEYS / 4 do
  local record, stripe, deleted, expiring = unpack(KEYS, 4 * at - 3, 4 * at)
  local epoch, ballot, after, name = unpack(ARGV, 4 * at - 1, 4 * at + 2)
  local mark = marks[stripe] or redis.call('HMGET', stripe, 'epoch', 'members')
  marks[stripe] = mark
  if not mark[1] then
    return { 'empty' }
  end
  if mark[2] ~= ARGV[1] then
    return { 'foreign' }
  end
  local is_current = string.match(mark[1], '^[^ ]*') == epoch
  local held = redis.call('HMGET', record, 'promised', 'accepted', 'ops')
  if is_current and held[2] == ballot and held[1] <= after then
    local kept = string.find(held[3], ',fenced,', 1, true) and ARGV[2] or 0
    redis.call('ZADD', deleted, now + kept, name)
    redis.call('ZREM', expiring, name)
    redis.call('HSET', record, 'promised', after, 'accepted', after)
    redis.call('HDEL', record, 'type', 'value')
    held[2] = after
  end
  reply[at + 1] = not (is_current and held[2] == after) and (held[1] or '')
end
return reply
