#!lua flags=no-writes,allow-key-locking
-- Reads the node's copy of a record.
--
-- KEYS[1]  record (hash): the value and its promised and accepted ballots
-- KEYS[2]  mark (hash) of the record's stripe: the node's epoch and set of voters
-- ARGV[1]  members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]  maximum length of the value to return, or '' for no limit
--
-- Returns { 'holds', epoch, ballot, history, ops, type, value, now_ms }, { 'too_large' }, { 'empty' } or { 'foreign' }.
--   type and value are missing if there is no content, and now_ms if the value does not expire.
-- Retry: safe, changes nothing.
--
-- Needs from clock.lua: now_ms

local record_key = KEYS[1]
local mark_key = KEYS[2]
local members = ARGV[1]
local length_max = ARGV[2]

local node_epoch, node_members, floor = unpack(redis.call('HMGET', mark_key, 'epoch', 'members', 'floor'))
if not node_epoch then
  return { 'empty' }
end
if node_members ~= members then
  return { 'foreign' }
end
local accepted, history, ops, content_type, value =
  unpack(redis.call('HMGET', record_key, 'accepted', 'history', 'ops', 'type', 'value'))
if value and length_max ~= '' and #value > tonumber(length_max) then
  return { 'too_large' }
end
local reply = { 'holds', node_epoch, accepted or '', history or floor, ops or '', content_type, value }
-- A value's expiry is the suffix of its version, which is the last one in the history.
if content_type and string.find(history, '%.%d+$') then
  reply[8] = now_ms()
end
return reply
