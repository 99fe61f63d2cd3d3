#!lua flags=allow-key-locking
-- Garbage-collects the records of deleted and expired keys that still have the given ballots. Their rejected writes are
-- retained for two more minutes, because duplicates may still arrive.
--
-- KEYS[1]    partition
-- KEYS[2]    index
-- KEYS[3..]  records
-- ARGV[1]    expires_at_ms
-- ARGV[2]    epoch
-- ARGV[3]    min_epoch
-- ARGV[4..]  per record: index member, epoch, counter
--
-- Returns { 'collected' }, { 'expired', now } or a rejection from `guard`.
-- Retry: finds nothing to remove.
--
-- Needs from partition.lua: digest, guard, now_ms, record_of, save
-- Needs from expiry.lua: expiry
-- Needs from marks.lua: mark_field

local refusal, partition = guard(KEYS[1], tonumber(ARGV[2]), ARGV[3])
if refusal then
  return refusal
end
local now = now_ms()
if now > tonumber(ARGV[1]) then
  return { 'expired', now }
end
local members = {}
local marks = {}
for i = 3, #KEYS do
  local at = 3 * i - 5
  local old = record_of(KEYS[i])
  local is_same = old.epoch == tonumber(ARGV[at + 1]) and old.counter == tonumber(ARGV[at + 2])
  -- The clock of this node does not count: all nodes must remove the same.
  if is_same and old.epoch > 0 and (not old.version or expiry(old.ops, old.version)) then
    redis.call('HDEL', KEYS[i], 'epoch', 'counter', 'at', 'version', 'value', 'type')
    redis.call('PEXPIRE', KEYS[i], 120000)
    digest(partition, old, 0, 0)
    members[#members + 1] = ARGV[at]
    marks[#marks + 1] = mark_field(ARGV[at])
  end
end
if #members > 0 then
  redis.call('ZREM', KEYS[2], unpack(members))
  redis.call('HDEL', KEYS[1], unpack(marks))
  save(KEYS[1], partition)
end
return { 'collected' }
