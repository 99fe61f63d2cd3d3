#!lua flags=allow-key-locking
-- Updates the sweep marks (marks.lua) of the given keys to match their records.
--
-- KEYS[1]    partition (hash): the promised epoch, ballot counter, digest and marks
-- KEYS[2..]  records (hashes), one per key
-- ARGV[1]    the leader's epoch
-- ARGV[2]    `unmarked` of list-marks.lua once all the records that it accounts for are marked, otherwise ''
-- ARGV[3]    min_epoch: the lowest epoch that this node must already have promised
-- ARGV[4..]  the index member of each record
--
-- Returns { 'refreshed' } or a rejection from `guard`.
-- Retry: changes nothing.
--
-- Needs from partition.lua: guard, save_partition
-- Needs from marks.lua: add_mark, mark_field

local partition_key = KEYS[1]
local epoch = tonumber(ARGV[1])
local covered = ARGV[2]
local min_epoch = ARGV[3]

local rejection, partition = guard(partition_key, epoch, min_epoch)
if rejection then
  return rejection
end
if covered ~= '' then
  partition.fields = { 'covered', covered }
end
local outdated = {}
for i = 2, #KEYS do
  local member = ARGV[i + 2]
  local at_ms, version, ops = unpack(redis.call('HMGET', KEYS[i], 'at', 'version', 'ops'))
  if not (at_ms and add_mark(partition, member, version or '', ops, at_ms)) then
    table.insert(outdated, mark_field(member))
  end
end
if #outdated > 0 then
  redis.call('HDEL', partition_key, unpack(outdated))
end
if #partition.fields > 0 then
  save_partition(partition_key, partition)
end
return { 'refreshed' }
