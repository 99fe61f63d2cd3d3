#!lua flags=allow-key-locking
-- Fragment of poll.lua: redelivers messages, and dead-letters those that have no deliveries left.
--
-- Needs from budget.lua: has_budget
-- Needs from deliveries.lua: decode_delivery, decode_message, list_pending, remove_pending
-- Needs from add.lua: add_letter
-- Needs from poll-batch.lua: add_to_batch, count_held
-- Defines: redeliver_or_dead_letter

local function drop_delivery(poll, batch, partition, delivery)
  count_held(batch, delivery.holder, -1)
  remove_pending(partition, poll.group_name, { delivery.id })
end

-- Returns false if the budget, the group or the store has no room for the letter. The message then stays pending.
local function dead_letter(poll, batch, partition, delivery)
  if not has_budget() then
    poll.is_cut_short = true
    return false
  end
  if not add_letter(poll, partition, delivery) then
    redis.call('ZADD', partition.due_key, poll.now + poll.visibility_ms, delivery.id)
    return false
  end
  drop_delivery(poll, batch, partition, delivery)
  return true
end

-- Returns the ids of the due messages, or in an ordered group those of the oldest pending ones, due or not.
local function list_candidates(poll, batch, partition)
  if poll.is_ordered then
    return list_pending(partition, poll.group_name, batch.room)
  end
  if #partition.due_ids == 0 or batch.capacity > 0 then
    return partition.due_ids
  end
  -- A consumer at its limit still gets its own messages redelivered.
  local own_ids = list_pending(partition, poll.group_name, poll.pending_max, poll.consumer)
  local due_ids = {}
  for n, due_ms in ipairs(#own_ids > 0 and redis.call('ZMSCORE', partition.due_key, unpack(own_ids)) or {}) do
    if tonumber(due_ms or 0) <= poll.now then
      due_ids[#due_ids + 1] = own_ids[n]
    end
  end
  return due_ids
end

-- Dead-letters the candidates that have no deliveries left. Returns the ids of those to redeliver, and their latest
-- deliveries by id. An ordered group stops at the first message that has to stay where it is.
local function triage(poll, batch, partition, ids)
  local chosen_ids = {}
  local deliveries = {}
  for n, record in ipairs(redis.call('HMGET', partition.held_key, unpack(ids, 1, math.min(#ids, batch.room)))) do
    local id = ids[n]
    local delivery = decode_delivery(id, record) or { id = id, count = 0, holder = '-' }
    local is_due = not poll.is_ordered or tonumber(redis.call('ZSCORE', partition.due_key, id) or 0) <= poll.now
    -- In an ordered group, a message's final attempt is delivered alone, so that a crash does not use up the
    -- attempts of the messages behind it.
    local is_alone = poll.is_ordered and delivery.count + 1 == poll.deliveries_max
    if not is_due or is_alone and #chosen_ids > 0 then
      break
    end
    local is_own = delivery.holder == poll.consumer
    local is_stuck = not is_own and batch.capacity <= 0
    if delivery.count >= poll.deliveries_max then
      is_stuck = not dead_letter(poll, batch, partition, delivery)
    elseif not is_stuck then
      chosen_ids[#chosen_ids + 1] = id
      deliveries[id] = delivery
      batch.capacity = batch.capacity - (is_own and 0 or 1)
    end
    if is_alone or poll.is_ordered and is_stuck then
      break
    end
  end
  return chosen_ids, deliveries
end

-- Claims a partition's due messages. Returns whether the partition is blocked: an ordered group gets no new message
-- from it while an earlier one is unacknowledged.
local function redeliver_or_dead_letter(poll, batch, partition)
  local candidates = list_candidates(poll, batch, partition)
  if #candidates == 0 then
    return false
  end
  local ids, deliveries = triage(poll, batch, partition, candidates)
  if #ids > 0 then
    local entries = redis.call('XCLAIM', partition.stream_key, poll.group_name, poll.consumer, 0, unpack(ids))
    for _, entry in ipairs(entries) do
      local message = decode_message(entry)
      add_to_batch(poll, batch, partition, message, deliveries[message.id])
      deliveries[message.id] = nil
    end
  end
  -- Messages that XCLAIM did not return were deleted from the stream manually.
  for _, delivery in pairs(deliveries) do
    drop_delivery(poll, batch, partition, delivery)
  end
  return poll.is_ordered and redis.call('ZCARD', partition.due_key) > 0
end
