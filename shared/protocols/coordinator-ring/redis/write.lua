#!lua flags=allow-key-locking
-- Validates and orders a write on the leader of its partition.
--
-- KEYS[1]     partition (hash): the promised epoch, ballot counter, digest and marks
-- KEYS[2]     record (hash): the key's value, ballot and recent writes
-- KEYS[3]     index (sorted set): the keys in the partition
-- ARGV[1..7]  see write-conditions.lua
-- ARGV[8]     the leader's epoch
-- ARGV[9]     the key's member in the index
-- ARGV[10]    'put' or 'delete'
-- ARGV[11]    value
-- ARGV[12]    content type
-- ARGV[13]    partition number
-- ARGV[14]    min_epoch: the lowest epoch that this node must already have promised
-- ARGV[15]    optional ttl_ms: when the value expires, or how long garbage collection of the tombstone may be deferred
--
-- Returns { 'applied', counter, effect, version, ops, now, lineage }, { 'unsettled' }, { 'untrimmed' }, a rejection
--   from `guard` or a reply from `evaluate_write`.
-- Retry: is recognized by its operation id, changes nothing and returns the original result.
--
-- Needs from partition.lua: guard, index_record, read_record, save_partition, store_record, update_digest
-- Needs from expiry.lua: format_expiry, parse_expiry
-- Needs from lineage.lua: lineage_of, next_ballot
-- Needs from marks.lua: add_mark
-- Needs from write-conditions.lua: append_operation, evaluate_write, now, operation_body

local partition_key = KEYS[1]
local record_key = KEYS[2]
local index_key = KEYS[3]
local epoch_text = ARGV[8]
local member = ARGV[9]
local action = ARGV[10]
local value = ARGV[11]
local content_type = ARGV[12]
local partition_id = ARGV[13]
local min_epoch = ARGV[14]
local ttl_ms = ARGV[15]

-- See lineage.ts.
local LINEAGE_LENGTH_MAX = 1024

-- 1. Reject the write if this node has promised a later epoch, or has lost the partition.
local epoch = tonumber(epoch_text)
local rejection, partition = guard(partition_key, epoch, min_epoch)
if rejection then
  return rejection
end

-- 2. A new leader must first recover the key from the other nodes, and a full lineage must first be trimmed.
local old = read_record(record_key)
if not partition.is_complete and old.epoch ~= epoch then
  return { 'unsettled' }
end
local _, lineage_length = string.gsub(lineage_of(old), ' %d', '')
if old.epoch == epoch and lineage_length >= LINEAGE_LENGTH_MAX then
  return { 'untrimmed' }
end

-- 3. Recognize a retry, and check the write's conditions. A reply means that the write will not be applied now. If it
-- comes with ops, it is a rejection that must be recorded.
local ends_ms, recent_ops = parse_expiry(old.ops, old.version)
local is_expired = ends_ms and now >= ends_ms
local live_version = not is_expired and old.version
local reply, ops = evaluate_write(live_version, recent_ops)
if reply and not ops then
  return reply
end
if reply and live_version and ends_ms then
  ops = format_expiry(old.version, ends_ms) .. ops
end
if reply and operation_body == '' and not is_expired then
  redis.call('HSET', record_key, 'ops', ops)
  -- This record only holds the rejection. Its TTL outlasts the deduplication window of any write.
  if old.epoch == 0 then
    redis.call('PEXPIRE', record_key, 120000)
  end
  return reply
end

-- 4. Put the write in order: give it the partition's next ballot, from which a new value gets its version.
index_record(record_key, old, index_key, member)
local counter, lineage = next_ballot(partition, epoch, old, now)
update_digest(partition, old, epoch, counter)
local version, effect = '', 'deleted'
if not reply then
  if action == 'put' then
    -- Versions are unique across the whole ring, even between keys.
    version = string.format('%s-%.0f-%s', epoch_text, counter, partition_id)
    effect = live_version and 'updated' or 'created'
  end
  ops = append_operation(ops, effect, version)
  if ttl_ms then
    ops = format_expiry(version, now + ttl_ms) .. ops
  end
end

-- 5. Store the record. The Worker then copies it to the followers.
local keeps_value = reply and not is_expired
add_mark(partition, member, keeps_value and old.version or version, ops, now)
save_partition(partition_key, partition)
local fields = { 'epoch', epoch_text, 'counter', counter, 'lineage', lineage, 'ops', ops, 'at', now }
-- A rejected write may be retried under another leader. The new ballot makes the rejection replicate to that node. The
-- same goes for the deletion of an expired value: once the caller has learned that the key does not exist, no later
-- leader may disagree.
if keeps_value then
  redis.call('HSET', record_key, unpack(fields))
else
  store_record(record_key, old, fields, version, value, content_type)
end
return reply or { 'applied', counter, effect, version, ops, now, lineage }
