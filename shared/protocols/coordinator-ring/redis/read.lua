#!lua flags=no-writes,allow-key-locking
-- Reads records, with or without their values, and the node's state of their partitions.
--
-- KEYS[1..]  per partition: partition, then its records
-- ARGV[1]    fences_kept_ms
-- ARGV[2]    bytes_max: once the values exceed this in total, no further value is read
-- ARGV[3..]  per partition: epoch, 1 for whole records, number of records, min_epoch
--
-- Returns per partition { 'read', promised, is_complete, record, ... } or a rejection. A whole record is { epoch,
--   counter, version, at_ms, nil, expires_in_ms, ops, type, value }. Without its value it is
--   { epoch, counter, version, at_ms, ends_ms }; there, a deleted or expiring record with fencing tokens has
--   fences_kept_ms added to at_ms, because it is retained longer.
-- Retry: safe, read-only.
--
-- Needs from expiry.lua: expiry

local bytes = 0
local now = nil

local function now_ms()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

local function whole(key)
  local fields = { 'epoch', 'counter', 'version', 'at', 'ops', 'type' }
  if bytes <= tonumber(ARGV[2]) then
    fields[7] = 'value'
  end
  local own = redis.call('HMGET', key, unpack(fields))
  bytes = bytes + #(own[7] or '')
  local ends = expiry(own[5], own[3])
  now = now or ends and now_ms()
  return { own[1], own[2], own[3], own[4], false, ends and ends - now or false, own[5], own[6], own[7] or false }
end

local function brief(key)
  local own = redis.call('HMGET', key, 'epoch', 'counter', 'version', 'at', 'ops')
  local ends = expiry(own[5], own[3] or '')
  local at = own[4]
  local is_kept_longer = at and (ends or not own[3]) and string.find(own[5] or '', ',fenced,', 1, true)
  return { own[1], own[2], own[3], is_kept_longer and at + ARGV[1] or at, ends or false }
end

local replies = {}
local at = 1
for i = 3, #ARGV, 4 do
  local known = redis.call('HMGET', KEYS[at], 'epoch', 'complete')
  local epoch = tonumber(ARGV[i])
  local count = tonumber(ARGV[i + 2])
  local promised = known[1] and tonumber(known[1])
  local reply = { 'read', promised, known[2] and tonumber(known[2]) == epoch and 1 or 0 }
  if not promised or promised < tonumber(ARGV[i + 3]) then
    reply = { 'absent' }
  elseif epoch < promised then
    reply = { 'stale', promised }
  else
    for record = at + 1, at + count do
      reply[#reply + 1] = ARGV[i + 1] == '1' and whole(KEYS[record]) or brief(KEYS[record])
    end
  end
  replies[#replies + 1] = reply
  at = at + count + 1
end
return replies
