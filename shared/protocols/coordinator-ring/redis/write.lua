#!lua flags=allow-key-locking
-- Validates and orders a write on the leader of its partition.
--
-- KEYS[1]     partition
-- KEYS[2]     record
-- KEYS[3]     index
-- ARGV[1..7]  see write-conditions.lua
-- ARGV[8]     epoch
-- ARGV[9]     index member
-- ARGV[10]    'put' or 'delete'
-- ARGV[11]    value
-- ARGV[12]    type
-- ARGV[13]    partition
-- ARGV[14]    min_epoch
-- ARGV[15]    optional ttl_ms: when the value expires, or how long the removal of a tombstone may wait
--
-- Returns { 'applied', counter, effect, version, ops, now }, { 'unsettled' }, a rejection from `guard` or a reply from
--   `judge`.
-- Retry: is recognised by its operation id, changes nothing and returns the original result.
--
-- Needs from write-conditions.lua: judge, known, now
-- Needs from partition.lua: digest, enter, guard, record_of, save, store
-- Needs from expiry.lua: expiring, expiry
-- Needs from marks.lua: add_mark

local epoch = tonumber(ARGV[8])
local refusal, partition = guard(KEYS[1], epoch, ARGV[14])
if refusal then
  return refusal
end
local old = record_of(KEYS[2])
if not partition.is_complete and old.epoch ~= epoch then
  return { 'unsettled' }
end
local ends, remembered = expiry(old.ops, old.version)
local is_over = ends and now >= ends
local exists = not is_over and old.version
local reply, ops = judge(exists, remembered)
if reply and not ops then
  return reply
end
if reply and exists and ends then
  ops = expiring(old.version, ends) .. ops
end
if reply and ARGV[4] == '' and not is_over then
  redis.call('HSET', KEYS[2], 'ops', ops)
  -- Only a rejection is stored here. It is kept longer than any write is remembered.
  if old.epoch == 0 then
    redis.call('PEXPIRE', KEYS[2], 120000)
  end
  return reply
end
enter(KEYS[2], old, KEYS[3], ARGV[9])
local counter = partition.counter + 1
partition.counter = counter
digest(partition, old, epoch, counter)
local version, effect = '', 'deleted'
if not reply then
  if ARGV[10] == 'put' then
    -- No two writes of the ring have the same version, also of different keys.
    version = ARGV[8] .. '-' .. counter .. '-' .. ARGV[13]
    effect = exists and 'updated' or 'created'
  end
  ops = known(ops, effect, version)
  if ARGV[15] then
    ops = expiring(version, now + ARGV[15]) .. ops
  end
end
local keeps_value = reply and not is_over
add_mark(partition, ARGV[9], keeps_value and old.version or version, ops, now)
save(KEYS[1], partition)
local fields = { 'epoch', ARGV[8], 'counter', counter, 'ops', ops, 'at', now }
-- A rejected write may be retried under another leader. With a new ballot, the rejection is copied to that node. So is
-- the end of an expired value: the caller learns that the key does not exist, and no later leader may think otherwise.
if keeps_value then
  redis.call('HSET', KEYS[2], unpack(fields))
else
  store(KEYS[2], old, fields, version, ARGV[11], ARGV[12])
end
return reply or { 'applied', counter, effect, version, ops, now }
