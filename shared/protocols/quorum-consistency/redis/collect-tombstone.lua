#!lua flags=allow-key-locking
-- Garbage-collects a tombstone, unless it has changed since the nodes were compared. Afterwards the node rejects older
-- ballots for any missing record in the stripe, so a late call cannot resurrect an old value.
--
-- KEYS[1]  record (hash): the value and its promised and accepted ballots
-- KEYS[2]  mark (hash) of the record's stripe: the node's epoch and set of voters
-- KEYS[3]  names (sorted set): the names of all records in the stripe
-- KEYS[4]  deleted (sorted set): the names of the stripe's deleted records, by time of deletion
-- ARGV[1]  members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]  ballot
-- ARGV[3]  record name
--
-- Returns 1, or 0 if the record has changed.
-- Retry: changes nothing.

local record_key = KEYS[1]
local mark_key = KEYS[2]
local names_key = KEYS[3]
local deleted_key = KEYS[4]
local members = ARGV[1]
local ballot = ARGV[2]
local name = ARGV[3]

local node_members, floor = unpack(redis.call('HMGET', mark_key, 'members', 'floor'))
if node_members ~= members then
  return 0
end
local promised, accepted, content_type = unpack(redis.call('HMGET', record_key, 'promised', 'accepted', 'type'))
if accepted then
  if promised ~= ballot or accepted ~= ballot or content_type then
    return 0
  end
  redis.call('DEL', record_key)
  redis.call('ZREM', names_key, name)
  redis.call('ZREM', deleted_key, name)
end
if ballot > floor then
  redis.call('HSET', mark_key, 'floor', ballot)
end
return 1
