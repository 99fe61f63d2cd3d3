#!lua flags=allow-key-locking
-- Makes the marks of these keys agree with their records.
--
-- KEYS[1]    partition
-- KEYS[2..]  records
-- ARGV[1]    epoch
-- ARGV[2]    `unmarked` of list-marks.lua if all records that it stood for now have their marks, otherwise ''
-- ARGV[3]    min_epoch
-- ARGV[4..]  the index member of each record
--
-- Returns { 'refreshed' } or a rejection from `guard`.
-- Retry: changes nothing.
--
-- Needs from partition.lua: guard, save
-- Needs from marks.lua: add_mark, mark_field

local refusal, partition = guard(KEYS[1], tonumber(ARGV[1]), ARGV[3])
if refusal then
  return refusal
end
if ARGV[2] ~= '' then
  partition.fields = { 'covered', ARGV[2] }
end
local outdated = {}
for i = 2, #KEYS do
  local member = ARGV[i + 2]
  local own = redis.call('HMGET', KEYS[i], 'at', 'version', 'ops')
  if not (own[1] and add_mark(partition, member, own[2] or '', own[3], own[1])) then
    table.insert(outdated, mark_field(member))
  end
end
if #outdated > 0 then
  redis.call('HDEL', KEYS[1], unpack(outdated))
end
if #partition.fields > 0 then
  save(KEYS[1], partition)
end
return { 'refreshed' }
