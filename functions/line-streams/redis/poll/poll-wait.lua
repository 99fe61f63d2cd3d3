#!lua flags=allow-key-locking
-- Fragment, step 4 of poll.lua: builds the reply, and records for producers that the consumer is going to wait.
--
-- Needs from add.lua: new_letters
-- Needs from poll.lua: batch_room, batches, capacity, consumer, delayed_ms, due_key, failure, group_key,
--   has_no_pending, is_ordered, is_sleeping, may_have_delayed, next_due_ms, now, pending_count, requested_wait_ms,
--   rows, skipped, stream_key, wait_ms_max, waiting_until_ms
-- Needs from poll-redeliver.lua: readable
-- Needs from poll-new.lua: is_over_size

local until_ms = tonumber(waiting_until_ms or 0)
local first_mark = 3 * #batches + 7

-- Returns whether the group has no messages besides those delivered now. The consumer then need not poll again after it
-- has acknowledged them.
local function is_drained()
  if not has_no_pending or #readable > 0 or is_over_size or failure then
    return false
  end
  if not is_ordered then
    return true
  end
  -- An ordered group has read only the first message of a partition.
  for i, batch in ipairs(batches) do
    local id = batch.unread[1]
    if id and (#rows > 5 or redis.call('XRANGE', stream_key(i), '(' .. id, '+', 'COUNT', 1)[1]) then
      return false
    end
  end
  return true
end

-- Without delayed messages, `delayed_ms` is only the time of the next check.
local function has_delayed()
  return may_have_delayed and redis.call('EXISTS', KEYS[first_mark - 2]) == 1
end

if #rows > 0 or requested_wait_ms == '0' then
  local has_waiter = until_ms > now and 1 or 0
  if is_drained() then
    local due_in_ms = has_delayed() and math.max(0, delayed_ms - now) or -1
    return { 'messages', due_in_ms, has_waiter, rows, now, 0, 1, new_letters }
  end
  return { 'messages', -1, has_waiter, rows, now, math.min(batch_room, capacity) <= 0 and 1 or 0, 0, new_letters }
end
if is_ordered and not has_no_pending or next_due_ms <= now then
  next_due_ms = math.huge
  for i = 1, #batches do
    local first_ms = redis.call('ZRANGE', due_key(i), 0, 0, 'WITHSCORES')[2]
    if first_ms then
      next_due_ms = math.min(next_due_ms, tonumber(first_ms))
    end
  end
end
-- A wait never exceeds wait_ms_max, so later delayed messages only matter to a consumer that sleeps.
if is_sleeping and has_delayed() or not is_sleeping and delayed_ms <= now + wait_ms_max then
  next_due_ms = math.min(next_due_ms, delayed_ms)
end
local wait_ms = tonumber(requested_wait_ms)
local goes_idle = wait_ms > wait_ms_max
  and next_due_ms == math.huge
  and skipped < 1000
  and tonumber(pending_count or 0) == 0
if goes_idle then
  redis.call('HSET', group_key, 's ' .. consumer, string.format('%.0f', now + wait_ms))
else
  wait_ms = math.min(wait_ms, wait_ms_max)
end
-- The new `waiting` time, until which writers assume that a poll is waiting. It outlasts the wait or the idle period.
local new_until_ms = string.format('%.0f', now + math.max(wait_ms, wait_ms_max) + wait_ms_max)
if not is_sleeping and until_ms <= now + wait_ms then
  -- All groups share the marks, and another group's consumer may idle for longer.
  local is_marked = not goes_idle
    and tonumber(redis.call('HGET', KEYS[#KEYS], 'waiting') or 0) >= tonumber(new_until_ms)
  for i = first_mark - 1, is_marked and first_mark - 1 or #KEYS do
    redis.call('HSET', i < first_mark and group_key or KEYS[i], 'waiting', new_until_ms)
  end
end
return {
  'messages',
  skipped >= 1000 and 0 or next_due_ms < math.huge and math.max(0, next_due_ms - now) or -1,
  1,
  rows,
  now,
  0,
  0,
  new_letters,
}
