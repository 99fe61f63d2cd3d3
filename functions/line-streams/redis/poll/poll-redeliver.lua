#!lua flags=allow-key-locking
-- Fragment, step 2 of poll.lua: redelivers messages, and dead-letters those that have no deliveries left.
--
-- Needs from add.lua: add_letter
-- Needs from poll.lua: batch_room, batches, bytes, bytes_max, capacity, consumer, dead_key, deliveries_max, due_key,
--   group_name, has_no_pending, held_key, is_ordered, letters_key, letters_max, nonce, now, pending_delta, pending_max,
--   stream_key, visibility_ms
-- Defines: deliver, readable

local function remove_pending(i, id, holder)
  pending_delta[holder] = pending_delta[holder] - 1
  redis.call('XACK', stream_key(i), group_name, id)
  redis.call('ZREM', due_key(i), id)
  redis.call('HDEL', held_key(i), id, 'e ' .. id)
end

-- Returns false when the group or the store has no room for more dead letters: then the message stays pending.
local function dead_letter(i, id, deliveries, holder)
  local keys = { stream = stream_key(i), held = held_key(i), dead = dead_key, letters = letters_key }
  local message = { id = id, partition = ARGV[16 + i], deliveries = tonumber(deliveries), holder = holder }
  if not add_letter(keys, message, letters_max, now) then
    redis.call('ZADD', due_key(i), now + visibility_ms, id)
    return false
  end
  remove_pending(i, id, holder)
  return true
end

-- Adds a message to the partition's batch. One that exceeds bytes_max is claimed but not returned, and stays due.
local function deliver(i, id, fields, deliveries, holder)
  local batch = batches[i]
  local is_over_size = bytes > 0 and bytes + #fields[2] > bytes_max
  local dues = batch.dues
  local records = batch.records
  dues[#dues + 1], dues[#dues + 2] = is_over_size and now or now + visibility_ms, id
  records[#records + 1] = id
  records[#records + 1] = (is_over_size and '- ' .. deliveries or nonce .. ' ' .. deliveries + 1) .. ' ' .. consumer
  batch.holders[#batch.holders + 1] = holder or ''
  bytes, batch_room = bytes + #fields[2] + #fields[4] + 200, is_over_size and 0 or batch_room - 1
  if not holder then
    capacity = capacity - 1
    batch.unread[#batch.unread + 1] = id
  end
  if is_over_size then
    batch.is_over_size = true
    return
  end
  batch.delivery_log = batch.delivery_log .. i .. ' ' .. id .. ' ' .. deliveries + 1 .. ';'
  for _, value in ipairs({ ARGV[16 + i], id, deliveries + 1, fields[4], fields[2] }) do
    batch.rows[#batch.rows + 1] = value
  end
end

-- Redelivers the messages of a partition. Returns whether new messages may be read from it, which an ordered group
-- allows only if none is unacknowledged.
local function redeliver(i)
  local ids = batches[i].ids
  local claim = {}
  local previous = {}
  if is_ordered then
    for _, entry in ipairs(redis.call('XPENDING', stream_key(i), group_name, '-', '+', batch_room)) do
      ids[#ids + 1] = entry[1]
    end
  elseif #ids > 0 and capacity <= 0 then -- a consumer at its limit still gets its own messages redelivered
    local own = {}
    for n, entry in ipairs(redis.call('XPENDING', stream_key(i), group_name, '-', '+', pending_max, consumer)) do
      own[n] = entry[1]
    end
    ids = {}
    for n, score in ipairs(#own > 0 and redis.call('ZMSCORE', due_key(i), unpack(own)) or {}) do
      if tonumber(score or 0) <= now then
        ids[#ids + 1] = own[n]
      end
    end
  end
  local count = math.min(#ids, batch_room)
  if count == 0 then
    return true
  end
  for n, record in ipairs(redis.call('HMGET', held_key(i), unpack(ids, 1, count))) do
    local id = ids[n]
    local deliveries, holder = string.match(record or '- 0 -', '^%S+ (%d+) (%S+)$')
    -- In an ordered group, a message's final attempt is delivered alone, so that its failure does not use up the
    -- attempts of the messages behind it.
    local is_alone = is_ordered and deliveries + 1 == deliveries_max
    if is_ordered and tonumber(redis.call('ZSCORE', due_key(i), id) or 0) > now or is_alone and #claim > 0 then
      break
    end
    local has_deliveries_left = tonumber(deliveries) < deliveries_max
    local is_stuck = holder ~= consumer and capacity <= 0
    if not has_deliveries_left then
      is_stuck = not dead_letter(i, id, deliveries, holder)
    end
    if has_deliveries_left and not is_stuck then
      claim[#claim + 1], previous[id] = id, { deliveries, holder }
      capacity = capacity - (holder == consumer and 0 or 1)
    end
    if is_alone or is_ordered and is_stuck then
      break
    end
  end
  local claimed = #claim > 0 and redis.call('XCLAIM', stream_key(i), group_name, consumer, 0, unpack(claim)) or {}
  for _, entry in ipairs(claimed) do
    local deliveries, holder = unpack(previous[entry[1]])
    previous[entry[1]] = nil
    deliver(i, entry[1], entry[2], deliveries, holder)
  end
  -- Messages that XCLAIM did not return were deleted from the stream manually.
  for id, delivery in pairs(previous) do
    remove_pending(i, id, delivery[2])
  end
  return not is_ordered or redis.call('ZCARD', due_key(i)) == 0
end

local readable = {}
for i = 1, #batches do
  if batch_room > 0 and (has_no_pending or redeliver(i)) then
    readable[#readable + 1] = i
  end
end
