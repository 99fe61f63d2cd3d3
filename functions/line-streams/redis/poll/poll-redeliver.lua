#!lua flags=allow-key-locking
-- Fragment, step 2 of poll.lua: redelivers messages, and dead-letters those that have no deliveries left.
--
-- Needs from add.lua: add_letter
-- Needs from poll.lua: bytes, consumer, deliveries_max, due_of, free, held_by, held_of, is_ordered, now, parts, room,
--   stream_of, was_settled
-- Defines: give, open

local function forget(i, id, holder)
  held_by[holder] = held_by[holder] - 1
  redis.call('XACK', stream_of(i), ARGV[15], id)
  redis.call('ZREM', due_of(i), id)
  redis.call('HDEL', held_of(i), id, 'e ' .. id)
end

-- Returns false when the group or the store has no room for more dead letters: then the message stays pending.
local function bury(i, id, deliveries, holder)
  local keys = { stream = stream_of(i), held = held_of(i), dead = KEYS[3], letters = KEYS[4] }
  local message = { id = id, partition = ARGV[16 + i], deliveries = tonumber(deliveries), holder = holder }
  if not add_letter(keys, message, tonumber(ARGV[14]), now) then
    redis.call('ZADD', due_of(i), now + ARGV[8], id)
    return false
  end
  forget(i, id, holder)
  return true
end

local function give(i, id, fields, deliveries, holder)
  local part = parts[i]
  local is_over = bytes > 0 and bytes + #fields[2] > tonumber(ARGV[13])
  local dues = part.dues
  local records = part.records
  local rows = part.rows
  dues[#dues + 1], dues[#dues + 2] = is_over and now or now + ARGV[8], id
  records[#records + 1] = id
  records[#records + 1] = (is_over and '- ' .. deliveries or ARGV[4] .. ' ' .. deliveries + 1) .. ' ' .. consumer
  part.holders[#part.holders + 1] = holder or ''
  bytes, room = bytes + #fields[2] + #fields[4] + 200, is_over and 0 or room - 1
  if not holder then
    free = free - 1
    part.unread[#part.unread + 1] = id
  end
  if is_over then
    part.is_over = true
    return
  end
  part.told = part.told .. i .. ' ' .. id .. ' ' .. deliveries + 1 .. ';'
  for _, value in ipairs({ ARGV[16 + i], id, deliveries + 1, fields[4], fields[2] }) do
    rows[#rows + 1] = value
  end
end

-- Redelivers the messages of a partition. Returns whether new ones may follow: in an ordered group only when none is
-- unacknowledged.
local function again(i)
  local ids = parts[i].ids
  local claim = {}
  local before = {}
  local count = nil
  if is_ordered then
    for _, entry in ipairs(redis.call('XPENDING', stream_of(i), ARGV[15], '-', '+', room)) do
      ids[#ids + 1] = entry[1]
    end
  elseif #ids > 0 and free <= 0 then -- a consumer that may hold no more still gets its own again
    local own = {}
    for n, entry in ipairs(redis.call('XPENDING', stream_of(i), ARGV[15], '-', '+', ARGV[11], consumer)) do
      own[n] = entry[1]
    end
    ids = {}
    for n, score in ipairs(#own > 0 and redis.call('ZMSCORE', due_of(i), unpack(own)) or {}) do
      if tonumber(score or 0) <= now then
        ids[#ids + 1] = own[n]
      end
    end
  end
  count = math.min(#ids, room)
  if count == 0 then
    return true
  end
  for n, record in ipairs(redis.call('HMGET', held_of(i), unpack(ids, 1, count))) do
    local id = ids[n]
    local deliveries, holder = string.match(record or '- 0 -', '^%S+ (%d+) (%S+)$')
    -- A message's last delivery is made alone, so that it does not use up the deliveries of others.
    local is_alone = is_ordered and deliveries + 1 == deliveries_max
    if is_ordered and tonumber(redis.call('ZSCORE', due_of(i), id) or 0) > now or is_alone and #claim > 0 then
      break
    end
    local is_left = tonumber(deliveries) < deliveries_max
    local is_stuck = holder ~= consumer and free <= 0
    if not is_left then
      is_stuck = not bury(i, id, deliveries, holder)
    end
    if is_left and not is_stuck then
      claim[#claim + 1], before[id] = id, { deliveries, holder }
      free = free - (holder == consumer and 0 or 1)
    end
    if is_alone or is_ordered and is_stuck then
      break
    end
  end
  local claimed = #claim > 0 and redis.call('XCLAIM', stream_of(i), ARGV[15], consumer, 0, unpack(claim)) or {}
  for _, entry in ipairs(claimed) do
    local deliveries, holder = unpack(before[entry[1]])
    before[entry[1]] = nil
    give(i, entry[1], entry[2], deliveries, holder)
  end
  -- These were deleted from the stream by hand.
  for id, was in pairs(before) do
    forget(i, id, was[2])
  end
  return not is_ordered or redis.call('ZCARD', due_of(i)) == 0
end

local open = {}
for i = 1, #parts do
  if room > 0 and (was_settled or again(i)) then
    open[#open + 1] = i
  end
end
