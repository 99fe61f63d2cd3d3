#!lua flags=allow-key-locking
-- Delivers messages to a consumer: first those due for redelivery, then new ones. A message with no deliveries left
-- becomes a dead letter. This file is step 1, which validates the call and finds the due messages. poll-redeliver.lua,
-- poll-new.lua and poll-wait.lua follow in the same script.
--
-- KEYS[1]       operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]       group
-- KEYS[3]       dead
-- KEYS[4]       letters
-- KEYS[5..]     per partition: stream, due, held. Then delayed and messages (delayed/append-due.lua), then all marks if
--               the poll waits. keys.ts describes them
-- ARGV[1]       group config as cached by the Worker
-- ARGV[2]       expires_at_ms
-- ARGV[3]       answer_until_ms
-- ARGV[4]       nonce
-- ARGV[5]       consumer
-- ARGV[6]       maximum of messages
-- ARGV[7]       wait_ms. -1 sleeps until the next message is due; above wait_ms_max, the consumer idles that long if
--               there is nothing (is-idle.lua)
-- ARGV[8]       visibility_ms
-- ARGV[9]       deliveries_max
-- ARGV[10]      ordered
-- ARGV[11..14]  limits: pending messages, consumers, bytes, dead letters
-- ARGV[15]      group name
-- ARGV[16]      wait_ms_max
-- ARGV[17..]    partitions
--
-- Returns { 'messages', ms until the next one is due or -1, whether a poll may be waiting,
--   { partition, id, deliveries, key, payload, ... }, now, whether there may be more, whether these are the last ones
--   (poll-wait.lua), ids of new dead letters }; or, without delivering anything, { 'too_many_pending', ids of new dead
--   letters }, { 'too_many_consumers' }, { 'stale', group } or { 'expired', now }.
-- Retry: returns the same messages, as far as its consumer still holds them, and no others.
--
-- Needs from pending-limit.lua: PARTITION_PENDING_MAX, pending_counts
-- Needs from add.lua: new_letters
-- Needs from append-due.lua: ASIDE, append_due
-- Defines: bytes, consumer, delayed_ms, deliveries_max, due_of, failure, free, group, hand, held_by, held_of,
--   is_ordered, may_have_delayed, next_due, now, out, parts, repeated, revision, room, skipped, sleeps, stream_of,
--   told, was_settled

local QUIET_MS_MAX = 5000
local consumer = ARGV[5]
local is_ordered = ARGV[10] == '1'
local revision, partitions = string.match(ARGV[1], '^%S+ (%S+) %S+ (%d+)')
local group =
  redis.call('HMGET', KEYS[2], 'config', 'c ' .. consumer, 's ' .. consumer, 'consumers', 'waiting', 'quiet', 'delayed')
if group[1] ~= ARGV[1] then
  return { 'stale', group[1] }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local room = tonumber(ARGV[6])
local free = ARGV[11] - (group[2] or 0)
local deliveries_max = tonumber(ARGV[9])
local out = {}
local told = ''
local bytes = 0
local skipped = 0
local failure = nil
local held_by = setmetatable({}, {
  __index = function()
    return 0
  end,
})

local function stream_of(i)
  return KEYS[3 * i + 2]
end

local function due_of(i)
  return KEYS[3 * i + 3]
end

local function held_of(i)
  return KEYS[3 * i + 4]
end

local function hand(...)
  for _, value in ipairs({ ... }) do
    out[#out + 1] = value
  end
end

-- Rebuilds the reply from what a duplicate of this call has delivered.
local function repeated(known)
  out = {}
  for i, id, deliveries in string.gmatch(known, '(%d+) (%S+) (%d+);') do
    local is_mine = redis.call('HGET', held_of(i), id) == table.concat({ ARGV[4], deliveries, consumer }, ' ')
    local entry = is_mine and redis.call('XRANGE', stream_of(i), id, id)[1]
    if entry then
      hand(ARGV[16 + i], id, deliveries, entry[2][4], entry[2][2])
    end
  end
  return { 'messages', -1, tonumber(group[5] or 0) > now and 1 or 0, out, now, 1, 0, new_letters }
end

if now > tonumber(ARGV[2]) then
  local known = redis.call('GET', KEYS[1])
  return known and repeated(known) or { 'expired', now }
end
if not group[3] and tonumber(group[4] or 0) >= tonumber(ARGV[12]) then
  return { 'too_many_consumers' }
end
if (group[2] or 0) + room > PARTITION_PENDING_MAX then -- see pending-limit.lua
  for i = 1, #ARGV - 16 do
    free = math.min(free, PARTITION_PENDING_MAX - (pending_counts(stream_of(i), ARGV[15])[consumer] or 0))
  end
end

-- A consumer that sleeps between polls usually finds that the group has no unacknowledged message. One command shows
-- that for all partitions, and saves a command for each.
local sleeps = ARGV[7] == '-1'
local was_settled = false
local may_have_delayed = true
if sleeps and tonumber(group[2] or 0) == 0 and tonumber(partitions) == #ARGV - 16 then
  local keys = { KEYS[3 * partitions + 5] }
  for i = 1, #ARGV - 16 do
    keys[i + 1] = due_of(i)
  end
  local found = redis.call('EXISTS', unpack(keys))
  may_have_delayed = found > 0
  was_settled = found == 0 or found == 1 and redis.call('EXISTS', keys[1]) == 1
end

local parts = {}
local next_due = math.huge
local tells_quiet = not is_ordered and tonumber(partitions) == #ARGV - 16
local is_quiet = tells_quiet and ARGV[7] == '0' and tonumber(group[6] or 0) > now
for i = 1, #ARGV - 16 do
  local part = { ids = {}, dues = {}, records = {}, unread = {}, holders = {}, rows = {}, told = '' }
  parts[i] = part
  local may_be_due = not is_ordered and not is_quiet and not was_settled
  local first = may_be_due and redis.call('ZRANGE', due_of(i), 0, room - 1, 'WITHSCORES') or {}
  next_due = math.min(next_due, tonumber(first[2] or math.huge))
  for n = 1, #first, 2 do
    if tonumber(first[n + 1]) <= now then
      part.ids[#part.ids + 1] = first[n]
    end
  end
end
local seen = { 's ' .. consumer, string.format('%.0f', now), 'consumers', (group[4] or 0) + (group[3] and 0 or 1) }
if tells_quiet and not is_quiet then
  local until_ms = next_due > now and math.min(next_due, now + ARGV[8], now + QUIET_MS_MAX) or 0
  seen[5], seen[6] = 'quiet', string.format('%.0f', until_ms)
end
redis.call('HSET', KEYS[2], unpack(seen)) -- a full store rejects this, before anything else has changed
local delayed_ms = tonumber(group[7] or 0) % ASIDE
local streams = {}
local is_elsewhere = false
if delayed_ms <= now then
  for i = 1, #parts do
    streams[ARGV[16 + i]] = stream_of(i)
  end
  delayed_ms, is_elsewhere = append_due(KEYS[3 * #parts + 5], KEYS[3 * #parts + 6], streams, tonumber(partitions), now)
  if not is_elsewhere then
    redis.pcall('HSET', KEYS[2], 'delayed', string.format('%.0f', delayed_ms))
  end
end
