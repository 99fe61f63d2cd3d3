#!lua flags=allow-key-locking
-- Stores the leader's records, unless this node has a newer one.
--
-- KEYS[1]    partition
-- KEYS[2]    index
-- KEYS[3..]  records
-- ARGV[1]    expires_at_ms
-- ARGV[2]    epoch
-- ARGV[3]    min_epoch
-- ARGV[4..]  RECORD_ARGS values per record, see partition.lua
--
-- Returns { 'held' }, { 'expired', now } or a rejection from `guard`.
-- Retry: changes nothing.
--
-- Needs from partition.lua: RECORD_ARGS, digest, enter, guard, is_newer, keep, now_ms, record_of, save
-- Needs from marks.lua: add_mark

local refusal, partition = guard(KEYS[1], tonumber(ARGV[2]), ARGV[3])
if refusal then
  return refusal
end
local newer = {}
local is_new = false
for i = 3, #KEYS do
  local at = 4 + (i - 3) * RECORD_ARGS
  local old = record_of(KEYS[i])
  local epoch = tonumber(ARGV[at + 1])
  local counter = tonumber(ARGV[at + 2])
  if is_newer(epoch, counter, old) then
    newer[#newer + 1] = { key = KEYS[i], old = old, at = at, epoch = epoch, counter = counter }
    digest(partition, old, epoch, counter)
    add_mark(partition, ARGV[at], ARGV[at + 3], ARGV[at + 6], ARGV[at + 7])
    is_new = is_new or old.epoch == 0
  end
end
-- A record that this node does not have may have been deleted and removed since the message was sent.
local now = is_new and now_ms()
if now and now > tonumber(ARGV[1]) then
  return { 'expired', now }
end
if #newer == 0 then
  return { 'held' }
end
for _, one in ipairs(newer) do
  enter(one.key, one.old, KEYS[2], ARGV[one.at])
end
save(KEYS[1], partition)
for _, one in ipairs(newer) do
  keep(one.key, one.old, one.at, one.epoch, one.counter, ARGV[one.at + 7])
end
return { 'held' }
