#!lua flags=allow-key-locking
-- Fragment, step 3 of poll.lua: delivers new messages and records all deliveries.
--
-- Needs from add.lua: new_letters
-- Needs from poll.lua: consumer, deliveries_max, due_of, failure, free, hand, held_by, held_of, is_ordered, next_due,
--   now, out, parts, repeated, revision, room, skipped, sleeps, stream_of, told
-- Needs from poll-redeliver.lua: give, open
-- Defines: is_over

local is_single = is_ordered and (deliveries_max == 1 or sleeps)
-- Reads new messages, of as many partitions at once as there is room for.
while #open > 0 and math.min(room, free) > 0 and skipped < 1000 do
  local asked = math.min(#open, room, free)
  local left = {}
  local each = is_single and 1 or math.floor(math.min(room, free) / asked)
  local read = { 'XREADGROUP', 'GROUP', ARGV[15], consumer, 'COUNT', each, 'STREAMS' }
  local found = {}
  for n = 1, asked do
    read[7 + n], read[7 + asked + n] = stream_of(open[n]), '>'
  end
  -- An error must not end the script: the messages taken so far would be left without a redelivery time.
  local reply = redis.pcall(unpack(read)) or {}
  if reply.err then
    if string.find(reply.err, 'XReadGroup is cancelled', 1, true) then
      free = 0
    else
      failure = reply
    end
    break
  end
  for _, of in ipairs(reply) do
    found[of[1]] = of[2]
  end
  for n, i in ipairs(open) do
    local entries = n <= asked and found[stream_of(i)] or {}
    local given = 0
    for _, entry in ipairs(entries) do
      -- A redriven message is only for the group that redrove it, not for a newer group of the same name.
      local is_ours = (entry[2][6] or ARGV[15]) == ARGV[15] and (entry[2][8] or revision) == revision
      if is_ours then
        give(i, entry[1], entry[2], 0)
        given = given + 1
      else
        skipped = skipped + redis.call('XACK', stream_of(i), ARGV[15], entry[1])
      end
    end
    local is_last = is_single and given > 0
    if n > asked or #entries == each and not is_last then
      left[#left + 1] = i
    end
  end
  open = left
end

-- When the store is full, the group has not read the new messages of the partition, and others stay due.
local function keep(i, part)
  local is_stored = type(redis.pcall('ZADD', due_of(i), unpack(part.dues))) == 'number'
    and type(redis.pcall('HSET', held_of(i), unpack(part.records))) == 'number'
  if is_stored then
    for _, holder in ipairs(part.holders) do
      held_by[consumer] = held_by[consumer] + 1
      held_by[holder] = held_by[holder] - 1
    end
    told = told .. part.told
    return hand(unpack(part.rows))
  end
  failure = redis.error_reply('OOM the store is full')
  local ms, sequence = string.match(part.unread[1] or '', '^(%d+)-(%d+)$')
  if not ms then
    return
  end
  local last = sequence == '0' and string.format('%.0f-999999999999999', ms - 1)
    or string.format('%s-%.0f', ms, sequence - 1)
  redis.call('XGROUP', 'SETID', stream_of(i), ARGV[15], last)
  redis.call('XACK', stream_of(i), ARGV[15], unpack(part.unread))
  redis.call('ZREM', due_of(i), unpack(part.unread))
end

local is_over = false
for i, part in ipairs(parts) do
  if #part.dues > 0 then
    keep(i, part)
  end
  is_over = is_over or part.is_over
end
for who, by in pairs(held_by) do
  if by ~= 0 and who ~= '' then
    redis.pcall('HINCRBY', KEYS[2], 'c ' .. who, by)
  end
end
if is_over then
  redis.call('HDEL', KEYS[2], 'quiet')
end
-- A failure is only returned if no partition has messages to deliver.
if failure and #out == 0 then
  return failure
end

if free <= 0 and #out == 0 then
  local known = redis.call('GET', KEYS[1])
  return known and repeated(known) or { 'too_many_pending', new_letters }
end
if redis.pcall('SET', KEYS[1], told .. '-', 'NX', 'PXAT', ARGV[3]) == false then
  -- Another copy of this call came first. Nobody receives what this one has taken: it is due at once, and the delivery
  -- does not count.
  for i, id, deliveries in string.gmatch(told, '(%d+) (%S+) (%d+);') do
    redis.pcall('HSET', held_of(i), id, string.format('- %d %s', deliveries - 1, consumer))
    redis.pcall('ZADD', due_of(i), now, id)
  end
  redis.call('HDEL', KEYS[2], 'quiet')
  local reply = repeated(redis.call('GET', KEYS[1]))
  if #out > 0 or ARGV[7] == '0' then
    return reply
  end
  if told ~= '' then
    next_due = now
  end
end
