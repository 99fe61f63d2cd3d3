#!lua flags=no-writes,allow-key-locking
-- Reads what a node holds under several names, without the fields that only a repair needs.
--
-- KEYS[1..]  per name: record, mark of its stripe
-- ARGV[1]    members
-- ARGV[2]    value_bytes: once the values reach this size in total, no further value is returned
--
-- Returns { 'holds', now_ms, then per name: epoch's ballot, ballot, version, type, value }, { 'empty' } or
--   { 'foreign' }. version, type and value are false if there is no content, value is false if it was omitted, and
--   now_ms is false if no value expires.
-- Retry: safe, changes nothing.

local reply = { 'holds', false }
local marks = {}
local bytes = 0
for at = 1, #KEYS, 2 do
  local stripe = KEYS[at + 1]
  local mark = marks[stripe] or redis.call('HMGET', stripe, 'epoch', 'members')
  marks[stripe] = mark
  if not mark[1] then
    return { 'empty' }
  end
  if mark[2] ~= ARGV[1] then
    return { 'foreign' }
  end
  local wanted = bytes < tonumber(ARGV[2]) and 'value' or ''
  local held = redis.call('HMGET', KEYS[at], 'accepted', 'history', 'type', wanted)
  bytes = bytes + #(held[4] or '')
  -- The version is the last one in the history. When the value expires, it ends with the time.
  local version = held[3] and (string.match(held[2], '^.* (.*)$') or held[2])
  for _, part in ipairs({ string.match(mark[1], '^[^ ]*'), held[1] or '', version, held[3], held[4] }) do
    reply[#reply + 1] = part
  end
  if version and string.find(version, '.', 1, true) and not reply[2] then
    local time = redis.call('TIME')
    reply[2] = time[1] * 1000 + math.floor(time[2] / 1000)
  end
end
return reply
