#!lua flags=allow-key-locking
-- Delivers messages to a consumer: first those due for redelivery, then new ones. A message with no deliveries left
-- becomes a dead letter. This file is step 1, which validates the call and finds the due messages. poll-redeliver.lua,
-- poll-new.lua and poll-wait.lua follow in the same script.
--
-- KEYS[1]       operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]       group (hash): the group's config and consumers
-- KEYS[3]       dead (sorted set): ids of the dead letters, oldest message first
-- KEYS[4]       letters (hash): the dead letters by id
-- KEYS[5..]     per partition: stream, due (redelivery times), held (latest deliveries). Then the two keys of delayed
--               messages (delayed/append-due.lua), then every partition's mark if the poll waits. keys.ts describes
--               them
-- ARGV[1]       group config as cached by the Worker
-- ARGV[2]       expires_at_ms: deadline after which the call is rejected
-- ARGV[3]       result_until_ms: when the stored result expires
-- ARGV[4]       nonce: unique to this request, so that a retry recognizes its own result
-- ARGV[5]       consumer name
-- ARGV[6]       maximum number of messages
-- ARGV[7]       wait_ms. -1 sleeps until the next message is due; above wait_ms_max, the consumer idles that long if
--               there are no messages (is-idle.lua)
-- ARGV[8]       visibility_ms
-- ARGV[9]       deliveries_max
-- ARGV[10]      '1' if the group is ordered
-- ARGV[11..14]  limits: pending messages, consumers, bytes, dead letters
-- ARGV[15]      group name
-- ARGV[16]      wait_ms_max
-- ARGV[17..]    partitions to poll
--
-- Returns { 'messages', ms until the next one is due or -1, whether a poll may be waiting,
--   { partition, id, deliveries, key, payload, ... }, now, whether there may be more, whether these are the last ones
--   (poll-wait.lua), ids of new dead letters }; or, without delivering anything, { 'too_many_pending', ids of new dead
--   letters }, { 'too_many_consumers' }, { 'stale', group } or { 'expired', now }.
-- Retry: returns the same messages, provided that the consumer still holds them, and no others.
--
-- Needs from clock.lua: now_ms
-- Needs from pending-limit.lua: PARTITION_PENDING_MAX, pending_counts
-- Needs from add.lua: new_letters
-- Needs from append-due.lua: PARKED_OFFSET, append_due
-- Defines: add_rows, batch_room, batches, bytes, bytes_max, capacity, consumer, dead_key, delayed_ms, deliveries_max,
--   delivery_log, due_key, failure, group_key, group_name, has_no_pending, held_key, is_ordered, is_sleeping,
--   letters_key, letters_max, may_have_delayed, next_due_ms, nonce, now, operation_key, pending_count, pending_delta,
--   pending_max, replay, requested_wait_ms, result_until_ms, revision, rows, skipped, stream_key, visibility_ms,
--   wait_ms_max, waiting_until_ms

local operation_key = KEYS[1]
local group_key = KEYS[2]
local dead_key = KEYS[3]
local letters_key = KEYS[4]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local nonce = ARGV[4]
local consumer = ARGV[5]
local messages_max = tonumber(ARGV[6])
local requested_wait_ms = ARGV[7]
local visibility_ms = ARGV[8]
local deliveries_max = tonumber(ARGV[9])
local is_ordered = ARGV[10] == '1'
local pending_max = ARGV[11]
local consumers_max = tonumber(ARGV[12])
local bytes_max = tonumber(ARGV[13])
local letters_max = tonumber(ARGV[14])
local group_name = ARGV[15]
local wait_ms_max = tonumber(ARGV[16])
local polled_count = #ARGV - 16

local QUIET_MS_MAX = 5000
local revision, partitions = string.match(cached_config, '^%S+ (%S+) %S+ (%d+)')
local group = redis.call(
  'HMGET',
  group_key,
  'config',
  'c ' .. consumer,
  's ' .. consumer,
  'consumers',
  'waiting',
  'quiet',
  'delayed'
)
local config, pending_count, seen_ms, consumer_count, waiting_until_ms, quiet_until_ms, delayed_until_ms = unpack(group)
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
-- How many more messages fit into this reply, and how many more the consumer may hold.
local batch_room = messages_max
local capacity = pending_max - (pending_count or 0)
local rows = {}
local delivery_log = '' -- `<partition index> <id> <deliveries>;` per message, stored for retries
local bytes = 0
local skipped = 0 -- messages that another group has redriven
local failure = nil
local pending_delta = setmetatable({}, {
  __index = function()
    return 0
  end,
})

local function stream_key(i)
  return KEYS[3 * i + 2]
end

local function due_key(i)
  return KEYS[3 * i + 3]
end

local function held_key(i)
  return KEYS[3 * i + 4]
end

local function add_rows(...)
  for _, value in ipairs({ ... }) do
    rows[#rows + 1] = value
  end
end

-- Rebuilds the reply from what a duplicate of this call has delivered.
local function replay(recorded)
  rows = {}
  for i, id, deliveries in string.gmatch(recorded, '(%d+) (%S+) (%d+);') do
    local is_held = redis.call('HGET', held_key(i), id) == table.concat({ nonce, deliveries, consumer }, ' ')
    local entry = is_held and redis.call('XRANGE', stream_key(i), id, id)[1]
    if entry then
      add_rows(ARGV[16 + i], id, deliveries, entry[2][4], entry[2][2])
    end
  end
  return { 'messages', -1, tonumber(waiting_until_ms or 0) > now and 1 or 0, rows, now, 1, 0, new_letters }
end

if now > expires_at_ms then
  local recorded = redis.call('GET', operation_key)
  return recorded and replay(recorded) or { 'expired', now }
end
if not seen_ms and tonumber(consumer_count or 0) >= consumers_max then
  return { 'too_many_consumers' }
end
if (pending_count or 0) + batch_room > PARTITION_PENDING_MAX then -- see pending-limit.lua
  for i = 1, polled_count do
    capacity = math.min(capacity, PARTITION_PENDING_MAX - (pending_counts(stream_key(i), group_name)[consumer] or 0))
  end
end

-- A consumer that sleeps between polls usually finds that the group has no unacknowledged message. One EXISTS confirms
-- that for all partitions, which saves a command per partition.
local is_sleeping = requested_wait_ms == '-1'
local has_no_pending = false
local may_have_delayed = true
if is_sleeping and tonumber(pending_count or 0) == 0 and tonumber(partitions) == polled_count then
  local keys = { KEYS[3 * partitions + 5] }
  for i = 1, polled_count do
    keys[i + 1] = due_key(i)
  end
  local found = redis.call('EXISTS', unpack(keys))
  may_have_delayed = found > 0
  has_no_pending = found == 0 or found == 1 and redis.call('EXISTS', keys[1]) == 1
end

local batches = {}
local next_due_ms = math.huge
local tracks_quiet = not is_ordered and tonumber(partitions) == polled_count
local is_quiet = tracks_quiet and requested_wait_ms == '0' and tonumber(quiet_until_ms or 0) > now
for i = 1, polled_count do
  local batch = { ids = {}, dues = {}, records = {}, unread = {}, holders = {}, rows = {}, delivery_log = '' }
  batches[i] = batch
  local may_be_due = not is_ordered and not is_quiet and not has_no_pending
  local earliest = may_be_due and redis.call('ZRANGE', due_key(i), 0, batch_room - 1, 'WITHSCORES') or {}
  next_due_ms = math.min(next_due_ms, tonumber(earliest[2] or math.huge))
  for n = 1, #earliest, 2 do
    if tonumber(earliest[n + 1]) <= now then
      batch.ids[#batch.ids + 1] = earliest[n]
    end
  end
end
local updates =
  { 's ' .. consumer, string.format('%.0f', now), 'consumers', (consumer_count or 0) + (seen_ms and 0 or 1) }
if tracks_quiet and not is_quiet then
  local until_ms = next_due_ms > now and math.min(next_due_ms, now + visibility_ms, now + QUIET_MS_MAX) or 0
  updates[5], updates[6] = 'quiet', string.format('%.0f', until_ms)
end
redis.call('HSET', group_key, unpack(updates)) -- if Redis is full, this fails before any other change
local delayed_ms = tonumber(delayed_until_ms or 0) % PARKED_OFFSET
local streams = {}
local has_other_retry = false
if delayed_ms <= now then
  for i = 1, #batches do
    streams[ARGV[16 + i]] = stream_key(i)
  end
  delayed_ms, has_other_retry =
    append_due(KEYS[3 * #batches + 5], KEYS[3 * #batches + 6], streams, tonumber(partitions), now)
  if not has_other_retry then
    redis.pcall('HSET', group_key, 'delayed', string.format('%.0f', delayed_ms))
  end
end
