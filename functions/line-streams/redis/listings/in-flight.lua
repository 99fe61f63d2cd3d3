#!lua flags=no-writes,allow-key-locking
-- Reads a group's running and retrying messages. The oldest come first, because they are the likeliest to be stuck.
--
-- KEYS[1]    group (hash): the group's config and consumers
-- KEYS[2..]  per partition: stream, due, held; see ../poll/poll.lua
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    limit: maximum number of results
-- ARGV[3]    id to continue after
-- ARGV[4]    its partition
-- ARGV[5]    group name
--
-- Returns { 'page', { { partition, id, key, payload, first id or '', 1 if it is running, deliveries, consumer, due_ms,
--   error or '' }, ... }, { partition, id } to continue after or {} } or { 'stale', group }. It never returns a nonce,
--   from which a receipt could be made.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from budget.lua: has_budget, spend_on_read
-- Needs from order.lua: merge_sorted, stream_position
-- Needs from deliveries.lua: NO_NONCE, decode_delivery, decode_message

local group_key = KEYS[1]
local cached_config = ARGV[1]
local limit = tonumber(ARGV[2])
local after_id = ARGV[3]
local after_partition = tonumber(ARGV[4])
local group_name = ARGV[5]

-- Upstash does not document an exclusive start for XPENDING.
local after = stream_position(after_id)
local next_id = string.format('%.0f-%.0f', after.time, after.sequence + 1)

local function partition_keys(partition)
  return unpack(KEYS, 2 + 3 * partition, 4 + 3 * partition)
end

local function read_positions(partition)
  local stream_key = partition_keys(partition)
  local from = partition > after_partition and after_id or next_id -- partitions can have the same ids
  local positions = {}
  for n, entry in ipairs(redis.call('XPENDING', stream_key, group_name, from, '+', limit + 1)) do
    positions[n] = stream_position(entry[1])
    positions[n].partition = partition
    positions[n].consumer = entry[2]
  end
  return positions
end

-- Returns false for a message that was deleted from its stream manually, and will not be redelivered.
local function read_row(position, now)
  local id = position.id
  local stream_key, due_key, held_key = partition_keys(position.partition)
  local entry = redis.call('XRANGE', stream_key, id, id)[1]
  if not entry then
    return false
  end
  local message = decode_message(entry)
  local record, last_error = unpack(redis.call('HMGET', held_key, id, 'e ' .. id))
  local delivery = decode_delivery(id, record) or { nonce = NO_NONCE, count = 0 }
  local due_ms = (redis.call('ZSCORE', due_key, id) or now) + 0
  spend_on_read(message.payload)
  spend_on_read(message.key .. (last_error or ''))
  return {
    position.partition,
    id,
    message.key,
    message.payload,
    message.first_id or '',
    delivery.nonce ~= NO_NONCE and due_ms > now and 1 or 0,
    delivery.count,
    position.consumer,
    due_ms,
    last_error or '',
  }
end

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local now = now_ms()
local by_partition = {}
for n = 1, (#KEYS - 1) / 3 do
  by_partition[n] = read_positions(n - 1)
end
local positions = merge_sorted(by_partition, limit + 1)
local rows = {}
for n, position in ipairs(positions) do
  if n > limit or not has_budget() then
    return { 'page', rows, { positions[n - 1].partition, positions[n - 1].id } }
  end
  local row = read_row(position, now)
  if row then
    rows[#rows + 1] = row
  end
end
return { 'page', rows, {} }
