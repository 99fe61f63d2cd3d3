#!lua flags=allow-key-locking
-- Delivers messages to a consumer: first those that are due again, then new ones. One without deliveries left becomes a dead letter.
-- KEYS[1] operation  [2] group  [3] dead  [4] letters; then for each partition: stream, due, held; then delayed, messages
--   (delayed/append-due.lua, the part before this); then all marks, if the poll waits. keys.ts explains them.
-- ARGV[1] group as the Worker has cached it  [2] expires_at_ms  [3] answer_until_ms  [4] nonce  [5] consumer  [6] max  [7] wait_ms; -1 for one who
--   sleeps until the next message is due; above wait_ms_max for one who rests so long if there is nothing (is-idle.lua)
--   [8] visibility_ms  [9] deliveries_max  [10] ordered  [11..14] bounds: pending, consumers, bytes, letters  [15] group's name  [16] wait_ms_max; then the partitions
-- Returns { 'messages', next due in ms or -1, a poll may wait, { partition, id, deliveries, key, payload, ... }, now, may there be more } or,
--   if nothing was delivered, { 'too_many_pending' | 'too_many_consumers' }, { 'stale', group }, { 'expired', now }. A repeat returns the
--   same messages, as far as they are still its consumer's, and no others. The operation is kept until answer_until_ms, all else has no TTL.
-- This part judges the call and looks for messages that are due. poll-redeliver.lua, poll-new.lua and poll-wait.lua follow it in the same script.
local QUIET_MS_MAX = 5000
local consumer, is_ordered, revision, partitions = ARGV[5], ARGV[10] == '1', string.match(ARGV[1], '^%S+ (%S+) %S+ (%d+)')
local group = redis.call('HMGET', KEYS[2], 'config', 'c ' .. consumer, 's ' .. consumer, 'consumers', 'waiting', 'quiet', 'delayed')
if group[1] ~= ARGV[1] then return { 'stale', group[1] } end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local room, free, deliveries_max = tonumber(ARGV[6]), ARGV[11] - (group[2] or 0), tonumber(ARGV[9])
local out, told, bytes, skipped, failure = {}, '', 0, 0, nil
local held_by = setmetatable({}, { __index = function() return 0 end })
local function stream_of(i) return KEYS[3 * i + 2] end
local function due_of(i) return KEYS[3 * i + 3] end
local function held_of(i) return KEYS[3 * i + 4] end
local function hand(...) for _, value in ipairs({ ... }) do out[#out + 1] = value end end

-- What another copy of this call has delivered.
local function repeated(known)
  out = {}
  for i, id, deliveries in string.gmatch(known, '(%d+) (%S+) (%d+);') do
    local is_mine = redis.call('HGET', held_of(i), id) == table.concat({ ARGV[4], deliveries, consumer }, ' ')
    local entry = is_mine and redis.call('XRANGE', stream_of(i), id, id)[1]
    if entry then hand(ARGV[16 + i], id, deliveries, entry[2][4], entry[2][2]) end
  end
  return { 'messages', -1, tonumber(group[5] or 0) > now and 1 or 0, out, now, 1 }
end
if now > tonumber(ARGV[2]) then
  local known = redis.call('GET', KEYS[1])
  return known and repeated(known) or { 'expired', now }
end
if not group[3] and tonumber(group[4] or 0) >= tonumber(ARGV[12]) then return { 'too_many_consumers' } end
if (group[2] or 0) + room > PARTITION_PENDING_MAX then -- see pending-limit.lua
  for i = 1, #ARGV - 16 do
    free = math.min(free, PARTITION_PENDING_MAX - (pending_counts(stream_of(i), ARGV[15])[consumer] or 0))
  end
end

local parts, next_due, tells_quiet = {}, math.huge, not is_ordered and tonumber(partitions) == #ARGV - 16
local is_quiet = tells_quiet and ARGV[7] == '0' and tonumber(group[6] or 0) > now
for i = 1, #ARGV - 16 do
  local part = { ids = {}, dues = {}, records = {}, unread = {}, holders = {}, rows = {}, told = '' }
  parts[i] = part
  local first = not is_ordered and not is_quiet and redis.call('ZRANGE', due_of(i), 0, room - 1, 'WITHSCORES') or {}
  next_due = math.min(next_due, tonumber(first[2] or math.huge))
  for n = 1, #first, 2 do if tonumber(first[n + 1]) <= now then part.ids[#part.ids + 1] = first[n] end end
end
local seen = { 's ' .. consumer, string.format('%.0f', now), 'consumers', (group[4] or 0) + (group[3] and 0 or 1) }
if tells_quiet and not is_quiet then
  local until_ms = next_due > now and math.min(next_due, now + ARGV[8], now + QUIET_MS_MAX) or 0
  seen[5], seen[6] = 'quiet', string.format('%.0f', until_ms)
end
redis.call('HSET', KEYS[2], unpack(seen)) -- a store that is full refuses this, before anything else has changed
local delayed_ms, streams, is_elsewhere = tonumber(group[7] or 0) % ASIDE, {}, false
if delayed_ms <= now then
  for i = 1, #parts do streams[ARGV[16 + i]] = stream_of(i) end
  delayed_ms, is_elsewhere = append_due(KEYS[3 * #parts + 5], KEYS[3 * #parts + 6], streams, tonumber(partitions), now)
  if not is_elsewhere then redis.pcall('HSET', KEYS[2], 'delayed', string.format('%.0f', delayed_ms)) end
end
