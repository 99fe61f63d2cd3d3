#!lua flags=allow-key-locking
-- Fragment, step 3 of poll.lua: delivers new messages and records all deliveries.
--
-- Needs from add.lua: new_letters
-- Needs from poll.lua: add_rows, batch_room, batches, capacity, consumer, deliveries_max, delivery_log, due_key,
--   failure, group_key, group_name, held_key, is_ordered, is_sleeping, next_due_ms, now, operation_key, pending_delta,
--   replay, requested_wait_ms, result_until_ms, revision, rows, skipped, stream_key
-- Needs from poll-redeliver.lua: deliver, readable
-- Defines: is_over_size

local is_single = is_ordered and (deliveries_max == 1 or is_sleeping)
-- Read new messages, from as many partitions per command as the batch and the consumer have room for.
while #readable > 0 and math.min(batch_room, capacity) > 0 and skipped < 1000 do
  local stream_count = math.min(#readable, batch_room, capacity)
  local still_readable = {}
  local count_per_stream = is_single and 1 or math.floor(math.min(batch_room, capacity) / stream_count)
  local command = { 'XREADGROUP', 'GROUP', group_name, consumer, 'COUNT', count_per_stream, 'STREAMS' }
  local entries_by_stream = {}
  for n = 1, stream_count do
    command[7 + n], command[7 + stream_count + n] = stream_key(readable[n]), '>'
  end
  -- An error must not end the script: the messages taken so far would be left without a redelivery time.
  local reply = redis.pcall(unpack(command)) or {}
  if reply.err then
    if string.find(reply.err, 'XReadGroup is cancelled', 1, true) then
      capacity = 0
    else
      failure = reply
    end
    break
  end
  for _, stream in ipairs(reply) do
    entries_by_stream[stream[1]] = stream[2]
  end
  for n, i in ipairs(readable) do
    local entries = n <= stream_count and entries_by_stream[stream_key(i)] or {}
    local delivered = 0
    for _, entry in ipairs(entries) do
      -- A redriven message has two more fields, the name and revision of the group that redrove it, and is only for
      -- that group.
      local is_ours = (entry[2][6] or group_name) == group_name and (entry[2][8] or revision) == revision
      if is_ours then
        deliver(i, entry[1], entry[2], 0)
        delivered = delivered + 1
      else
        skipped = skipped + redis.call('XACK', stream_key(i), group_name, entry[1])
      end
    end
    local is_last = is_single and delivered > 0
    if n > stream_count or #entries == count_per_stream and not is_last then
      still_readable[#still_readable + 1] = i
    end
  end
  readable = still_readable
end

-- Records a partition's deliveries. If the store is full, it rewinds the group to before the new messages, and the
-- redeliveries stay due.
local function store_batch(i, batch)
  local is_stored = type(redis.pcall('ZADD', due_key(i), unpack(batch.dues))) == 'number'
    and type(redis.pcall('HSET', held_key(i), unpack(batch.records))) == 'number'
  if is_stored then
    for _, holder in ipairs(batch.holders) do
      pending_delta[consumer] = pending_delta[consumer] + 1
      pending_delta[holder] = pending_delta[holder] - 1
    end
    delivery_log = delivery_log .. batch.delivery_log
    return add_rows(unpack(batch.rows))
  end
  failure = redis.error_reply('OOM the store is full')
  local ms, sequence = string.match(batch.unread[1] or '', '^(%d+)-(%d+)$')
  if not ms then
    return
  end
  local last = sequence == '0' and string.format('%.0f-999999999999999', ms - 1)
    or string.format('%s-%.0f', ms, sequence - 1)
  redis.call('XGROUP', 'SETID', stream_key(i), group_name, last)
  redis.call('XACK', stream_key(i), group_name, unpack(batch.unread))
  redis.call('ZREM', due_key(i), unpack(batch.unread))
end

local is_over_size = false
for i, batch in ipairs(batches) do
  if #batch.dues > 0 then
    store_batch(i, batch)
  end
  is_over_size = is_over_size or batch.is_over_size
end
for holder, delta in pairs(pending_delta) do
  if delta ~= 0 and holder ~= '' then
    redis.pcall('HINCRBY', group_key, 'c ' .. holder, delta)
  end
end
if is_over_size then
  redis.call('HDEL', group_key, 'quiet')
end
-- A failure is only returned if no partition has messages to deliver.
if failure and #rows == 0 then
  return failure
end

if capacity <= 0 and #rows == 0 then
  local recorded = redis.call('GET', operation_key)
  return recorded and replay(recorded) or { 'too_many_pending', new_letters }
end
if redis.pcall('SET', operation_key, delivery_log .. '-', 'NX', 'PXAT', result_until_ms) == false then
  -- A duplicate of this call ran first. The messages that this call has claimed will never reach the consumer, so they
  -- are due immediately and the delivery does not count.
  for i, id, deliveries in string.gmatch(delivery_log, '(%d+) (%S+) (%d+);') do
    redis.pcall('HSET', held_key(i), id, string.format('- %d %s', deliveries - 1, consumer))
    redis.pcall('ZADD', due_key(i), now, id)
  end
  redis.call('HDEL', group_key, 'quiet')
  local reply = replay(redis.call('GET', operation_key))
  if #rows > 0 or requested_wait_ms == '0' then
    return reply
  end
  if delivery_log ~= '' then
    next_due_ms = now
  end
end
