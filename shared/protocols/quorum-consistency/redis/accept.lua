#!lua flags=allow-key-locking
-- Accepts a record under a ballot, unless a higher ballot was promised. The record has no TTL.
--
-- KEYS[1]  record (hash): the value and its promised and accepted ballots
-- KEYS[2]  mark (hash) of the record's stripe: the node's epoch, set of voters and floor
-- KEYS[3]  names (sorted set): the names of all records in the stripe
-- KEYS[4]  deleted (sorted set): the names of the stripe's deleted records, by time of deletion
-- KEYS[5]  expiring (sorted set): the names of expiring values, by expiry. Releases without expiry support must not
--          find these in KEYS[4]
-- ARGV[1]  members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]  epoch
-- ARGV[3]  ballot
-- ARGV[4]  expires_at_ms, or ''
-- ARGV[5]  record name
-- ARGV[6]  history: the record's recent versions, newest last
-- ARGV[7]  ops: the record's recent writes, see write-conditions.lua
-- ARGV[8]  content type; for a deletion, the ms to add to the deletion time, which delays garbage collection
-- ARGV[9]  value; absent for a deletion
--
-- Returns { 'accepted', now_ms }, { 'outbid', promised }, { 'epoch_over', epoch }, { 'expired', now_ms }, { 'empty' }
--   or { 'foreign' }. now_ms is omitted if the script did not need it.
-- Retry: changes nothing and returns 'accepted'.
--
-- Needs from clock.lua: now_ms

local record_key = KEYS[1]
local mark_key = KEYS[2]
local names_key = KEYS[3]
local deleted_key = KEYS[4]
local expiring_key = KEYS[5]
local members = ARGV[1]
local epoch = ARGV[2]
local ballot = ARGV[3]
local expires_at_ms = ARGV[4]
local name = ARGV[5]
local history = ARGV[6]
local ops = ARGV[7]
local type_or_delay = ARGV[8]
local value = ARGV[9]

local node_epoch, node_members, floor = unpack(redis.call('HMGET', mark_key, 'epoch', 'members', 'floor'))
if not node_epoch then
  return { 'empty' }
end
if node_members ~= members then
  return { 'foreign' }
end
if node_epoch ~= epoch then
  return { 'epoch_over', node_epoch }
end
local old_promised, old_accepted, old_type, old_history =
  unpack(redis.call('HMGET', record_key, 'promised', 'accepted', 'type', 'history'))
if old_accepted == ballot then
  return { 'accepted' }
end
local promised = old_promised or ''
-- Garbage collection removes a deleted record along with its promise. The stripe's floor, the highest ballot removed so
-- far, stands in for that promise, so that a late write cannot bring back a deleted value.
if not old_accepted and floor > promised then
  promised = floor
end
if ballot < promised then
  return { 'outbid', promised }
end
local now
if expires_at_ms ~= '' or not value then
  now = now_ms()
  if expires_at_ms ~= '' and now > tonumber(expires_at_ms) then
    return { 'expired', now }
  end
end

-- A value's expiry is the suffix of its version, which is the last one in the history.
local function parse_expiry(content_type, versions)
  return content_type and string.match(versions, '%.(%d+)$')
end

local value_expires_at = value and parse_expiry(type_or_delay, history)
-- Update the indexes first: if one is full, the record stays unchanged.
if not old_accepted then
  redis.call('ZADD', names_key, 0, name)
end
if value_expires_at then
  redis.call('ZADD', expiring_key, value_expires_at, name)
end
if not value then
  redis.call('ZADD', deleted_key, now + type_or_delay, name)
end
local fields = { 'promised', ballot, 'accepted', ballot, 'history', history, 'ops', ops }
if value then
  redis.call('HSET', record_key, 'type', type_or_delay, 'value', value, unpack(fields))
  if old_accepted and not old_type then
    redis.call('ZREM', deleted_key, name)
  end
else
  redis.call('HSET', record_key, unpack(fields))
  if old_type then
    redis.call('HDEL', record_key, 'type', 'value')
  end
end
if parse_expiry(old_type, old_history) and not value_expires_at then
  redis.call('ZREM', expiring_key, name)
end
-- prepare.lua sets a TTL on a key that holds only a promise. The key now holds a record, so remove the TTL.
if old_promised and not old_accepted then
  redis.call('PERSIST', record_key)
end
return { 'accepted', now }
