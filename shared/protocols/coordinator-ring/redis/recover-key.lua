#!lua flags=allow-key-locking
-- Gives records on the leader a ballot of this epoch. The leader takes the newer of its own record and the given one,
-- or always its own if it has everything from before the epoch.
--
-- KEYS[1]    partition
-- KEYS[2]    index
-- KEYS[3..]  records
-- ARGV[1]    expires_at_ms
-- ARGV[2]    epoch
-- ARGV[3]    min_epoch
-- ARGV[4..]  RECORD_ARGS values per record, see partition.lua
--
-- Returns { 'settled' }, { 'expired', now } or a rejection from `guard`.
-- Retry: changes nothing, because records that have a ballot of this epoch are skipped.
--
-- Needs from partition.lua: RECORD_ARGS, digest, enter, guard, is_newer, keep, now_ms, record_of, save
-- Needs from marks.lua: add_mark

local this = tonumber(ARGV[2])
local refusal, partition = guard(KEYS[1], this, ARGV[3])
if refusal then
  return refusal
end
local now = now_ms()
if now > tonumber(ARGV[1]) then
  return { 'expired', now }
end
for i = 3, #KEYS do
  local at = 4 + (i - 3) * RECORD_ARGS
  local old = record_of(KEYS[i])
  if old.epoch ~= this then
    enter(KEYS[i], old, KEYS[2], ARGV[at])
    local counter = partition.counter + 1
    partition.counter = counter
    digest(partition, old, this, counter)
    if not partition.is_complete and is_newer(tonumber(ARGV[at + 1]), tonumber(ARGV[at + 2]), old) then
      add_mark(partition, ARGV[at], ARGV[at + 3], ARGV[at + 6], now)
      save(KEYS[1], partition)
      keep(KEYS[i], old, at, this, counter, now)
    else
      add_mark(partition, ARGV[at], old.version or '', old.ops, now)
      save(KEYS[1], partition)
      redis.call('HSET', KEYS[i], 'epoch', this, 'counter', counter, 'at', now)
    end
  end
end
return { 'settled' }
