#!lua flags=allow-key-locking
-- Fragment of poll.lua: collects the messages that a poll claims, and records their deliveries.
--
-- Needs from pending-limit.lua: PARTITION_PENDING_MAX, pending_counts
-- Needs from deliveries.lua: NO_NONCE, encode_delivery
-- Needs from poll-group.lua: set_group_field, store_group_fields
-- Defines: add_to_batch, count_held, new_batch, release_batch, store_deliveries

local MESSAGE_OVERHEAD_BYTES = 200

local function new_batch(poll, group)
  local capacity = poll.pending_max - group.held_by_consumer
  if group.held_by_consumer + poll.messages_max > PARTITION_PENDING_MAX then
    for _, partition in ipairs(poll.partitions) do
      local held = pending_counts(partition.stream_key, poll.group_name)[poll.consumer] or 0
      capacity = math.min(capacity, PARTITION_PENDING_MAX - held)
    end
  end
  return {
    room = poll.messages_max, -- how many more messages fit into the reply
    capacity = capacity, -- how many more messages the consumer may hold
    bytes = 0,
    messages = {}, -- the messages to return, once their deliveries are stored
    held_changes = {}, -- by consumer: the change in the number of messages that it holds
    is_over_size = false, -- whether a claimed message did not fit into the reply
    has_unread = false, -- whether a partition may have more new messages
    failure = false, -- the error of a rejected command
  }
end

local function count_held(batch, consumer, change)
  batch.held_changes[consumer] = (batch.held_changes[consumer] or 0) + change
end

-- Adds a claimed message. `previous` is its latest delivery, if it has one. A message that exceeds bytes_max ends the
-- batch: it is not returned, does not count as delivered, and is due immediately.
local function add_to_batch(poll, batch, partition, message, previous)
  local fits = batch.bytes == 0 or batch.bytes + #message.payload <= poll.bytes_max
  message.partition = partition
  message.deliveries = (previous and previous.count or 0) + (fits and 1 or 0)
  table.insert(partition.claims, { message = message, previous = previous, fits = fits })
  batch.bytes = batch.bytes + #message.payload + #message.key + MESSAGE_OVERHEAD_BYTES
  batch.room = fits and batch.room - 1 or 0
  batch.is_over_size = batch.is_over_size or not fits
end

-- Stores who holds the claimed messages of a partition, and until when. Returns false if the store is full.
local function store_claims(poll, partition)
  local visible_at_ms = string.format('%.0f', poll.now + poll.visibility_ms)
  local dues = {}
  local records = {}
  for _, claim in ipairs(partition.claims) do
    local message = claim.message
    dues[#dues + 1] = claim.fits and visible_at_ms or poll.now
    dues[#dues + 1] = message.id
    records[#records + 1] = message.id
    records[#records + 1] = encode_delivery(claim.fits and poll.nonce or NO_NONCE, message.deliveries, poll.consumer)
  end
  return type(redis.pcall('ZADD', partition.due_key, unpack(dues))) == 'number'
    and type(redis.pcall('HSET', partition.held_key, unpack(records))) == 'number'
end

-- Rewinds the group to before the new messages that were read from a partition. Redeliveries stay pending.
local function rewind(poll, partition)
  if #partition.new_ids == 0 then
    return
  end
  local ms, sequence = string.match(partition.new_ids[1], '^(%d+)-(%d+)$')
  local id_before = sequence == '0' and string.format('%.0f-999999999999999', ms - 1)
    or string.format('%s-%.0f', ms, sequence - 1)
  redis.call('XGROUP', 'SETID', partition.stream_key, poll.group_name, id_before)
  redis.call('XACK', partition.stream_key, poll.group_name, unpack(partition.new_ids))
  redis.call('ZREM', partition.due_key, unpack(partition.new_ids))
end

-- Turns the claims into deliveries, and fills batch.messages. A partition whose claims cannot be stored is left out.
local function store_deliveries(poll, group, batch)
  for _, partition in ipairs(poll.partitions) do
    if #partition.claims > 0 and store_claims(poll, partition) then
      count_held(batch, poll.consumer, #partition.claims)
      for _, claim in ipairs(partition.claims) do
        if claim.previous then
          count_held(batch, claim.previous.holder, -1)
        end
        if claim.fits then
          table.insert(batch.messages, claim.message)
        end
      end
    elseif #partition.claims > 0 then
      batch.failure = redis.error_reply('OOM the store is full')
      rewind(poll, partition)
    end
  end
  for consumer, change in pairs(batch.held_changes) do
    if consumer == poll.consumer then
      set_group_field(poll, 'c ' .. consumer, group.held_by_consumer + change)
    elseif change ~= 0 then
      redis.pcall('HINCRBY', poll.group_key, 'c ' .. consumer, change)
    end
  end
  store_group_fields(poll)
  if batch.is_over_size then
    redis.call('HDEL', poll.group_key, 'quiet')
  end
end

-- Takes back deliveries that will never reach the consumer. They do not count, and the messages are due immediately.
local function release_batch(poll, batch, backlog)
  for _, message in ipairs(batch.messages) do
    local record = encode_delivery(NO_NONCE, message.deliveries - 1, poll.consumer)
    redis.pcall('HSET', message.partition.held_key, message.id, record)
    redis.pcall('ZADD', message.partition.due_key, poll.now, message.id)
    backlog.next_due_ms = poll.now
  end
  redis.call('HDEL', poll.group_key, 'quiet')
end
