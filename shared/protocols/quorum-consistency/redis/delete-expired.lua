#!lua flags=allow-key-locking
-- Deletes expired values, each under the ballot that directly follows its own (expiry.ts).
--
-- KEYS[1..]  per value: record, mark of its stripe, the stripe's names of deleted records, its names of expiring values
-- ARGV[1]    members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]    fence_retention_ms: how much longer a tombstone with fencing tokens is retained
-- ARGV[3..]  per value: ballot of the epoch, ballot of the value, ballot of its deletion, name
--
-- Returns { 'deleted', promised, ... }, { 'empty' } or { 'foreign' }. `promised` is false if the node has stored the
--   value's deletion, otherwise the ballot that it has promised.
-- Retry: changes nothing and returns the same result.
--
-- Needs from clock.lua: now_ms

local members = ARGV[1]
local fence_retention_ms = ARGV[2]

local reply = { 'deleted' }
local marks = {}
local now = now_ms()
for at = 1, #KEYS / 4 do
  local record_key, mark_key, deleted_key, expiring_key = unpack(KEYS, 4 * at - 3, 4 * at)
  local epoch, ballot, deletion_ballot, name = unpack(ARGV, 4 * at - 1, 4 * at + 2)
  local mark = marks[mark_key] or redis.call('HMGET', mark_key, 'epoch', 'members')
  marks[mark_key] = mark
  if not mark[1] then
    return { 'empty' }
  end
  if mark[2] ~= members then
    return { 'foreign' }
  end
  local is_current = string.match(mark[1], '^[^ ]*') == epoch
  local promised, accepted, ops = unpack(redis.call('HMGET', record_key, 'promised', 'accepted', 'ops'))
  if is_current and accepted == ballot and promised <= deletion_ballot then
    local extra_ms = string.find(ops, ',fenced,', 1, true) and fence_retention_ms or 0
    redis.call('ZADD', deleted_key, now + extra_ms, name)
    redis.call('ZREM', expiring_key, name)
    redis.call('HSET', record_key, 'promised', deletion_ballot, 'accepted', deletion_ballot)
    redis.call('HDEL', record_key, 'type', 'value')
    accepted = deletion_ballot
  end
  reply[at + 1] = not (is_current and accepted == deletion_ballot) and (promised or '')
end
return reply
