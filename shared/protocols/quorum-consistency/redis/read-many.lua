#!lua flags=no-writes,allow-key-locking
-- Reads the node's copies of several records, without the fields that only a repair needs.
--
-- KEYS[1..]  per name: record, mark of its stripe
-- ARGV[1]    members: ids of the voters. The call is rejected if the node has stored a different set
-- ARGV[2]    bytes_max: once the values reach this size in total, no further value is returned
--
-- Returns { 'holds', now_ms, then per name: epoch's ballot, ballot, version, type, value }, { 'empty' } or
--   { 'foreign' }. version, type and value are false if there is no content, value is false if it was omitted, and
--   now_ms is false if no value expires.
-- Retry: safe, changes nothing.
--
-- Needs from clock.lua: now_ms

local members = ARGV[1]
local bytes_max = tonumber(ARGV[2])

local reply = { 'holds', false }
local marks = {}
local bytes = 0
for at = 1, #KEYS, 2 do
  local mark_key = KEYS[at + 1]
  local mark = marks[mark_key] or redis.call('HMGET', mark_key, 'epoch', 'members')
  marks[mark_key] = mark
  if not mark[1] then
    return { 'empty' }
  end
  if mark[2] ~= members then
    return { 'foreign' }
  end
  local value_field = bytes < bytes_max and 'value' or ''
  local accepted, history, content_type, value =
    unpack(redis.call('HMGET', KEYS[at], 'accepted', 'history', 'type', value_field))
  bytes = bytes + #(value or '')
  -- The version is the last one in the history. If the value expires, the version ends with its expiry.
  local version = content_type and (string.match(history, '^.* (.*)$') or history)
  for _, part in ipairs({ string.match(mark[1], '^[^ ]*'), accepted or '', version, content_type, value }) do
    reply[#reply + 1] = part
  end
  if version and string.find(version, '.', 1, true) and not reply[2] then
    reply[2] = now_ms()
  end
end
return reply
