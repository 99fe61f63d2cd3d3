#!lua flags=allow-key-locking
-- Fragment, step 4 of poll.lua: builds the reply, and tells producers about a consumer that is going to wait.
--
-- Needs from add.lua: new_letters
-- Needs from poll.lua: consumer, delayed_ms, due_of, failure, free, group, is_ordered, may_have_delayed, next_due, now,
--   out, parts, room, skipped, sleeps, stream_of, was_settled
-- Needs from poll-redeliver.lua: open
-- Needs from poll-new.lua: is_over

local until_ms = tonumber(group[5] or 0)
local marks = 3 * #parts + 7

-- Whether the group has no other message than those delivered now. The consumer then need not poll again after it has
-- acknowledged them.
local function are_last()
  if not was_settled or #open > 0 or is_over or failure then
    return false
  end
  if not is_ordered then
    return true
  end
  -- An ordered group has read only the first message of a partition.
  for i, part in ipairs(parts) do
    local id = part.unread[1]
    if id and (#out > 5 or redis.call('XRANGE', stream_of(i), '(' .. id, '+', 'COUNT', 1)[1]) then
      return false
    end
  end
  return true
end

-- Without delayed messages, `delayed_ms` is only the time to look for them again.
local function has_delayed()
  return may_have_delayed and redis.call('EXISTS', KEYS[marks - 2]) == 1
end

if #out > 0 or ARGV[7] == '0' then
  local is_awaited = until_ms > now and 1 or 0
  if are_last() then
    local due_in_ms = has_delayed() and math.max(0, delayed_ms - now) or -1
    return { 'messages', due_in_ms, is_awaited, out, now, 0, 1, new_letters }
  end
  return { 'messages', -1, is_awaited, out, now, math.min(room, free) <= 0 and 1 or 0, 0, new_letters }
end
if is_ordered and not was_settled or next_due <= now then
  next_due = math.huge
  for i = 1, #parts do
    local first_ms = redis.call('ZRANGE', due_of(i), 0, 0, 'WITHSCORES')[2]
    if first_ms then
      next_due = math.min(next_due, tonumber(first_ms))
    end
  end
end
-- No wait is longer, but a sleep is.
if sleeps and has_delayed() or not sleeps and delayed_ms <= now + ARGV[16] then
  next_due = math.min(next_due, delayed_ms)
end
local wait_ms, wait_ms_max = tonumber(ARGV[7]), tonumber(ARGV[16])
local rests = wait_ms > wait_ms_max and next_due == math.huge and skipped < 1000 and tonumber(group[2] or 0) == 0
if rests then
  redis.call('HSET', KEYS[2], 's ' .. consumer, string.format('%.0f', now + wait_ms))
else
  wait_ms = math.min(wait_ms, wait_ms_max)
end
-- outlasts the wait or the idle period
local far = string.format('%.0f', now + math.max(wait_ms, wait_ms_max) + wait_ms_max)
if not sleeps and until_ms <= now + wait_ms then
  -- All groups share the marks, and another group's consumer may idle for longer.
  local is_marked = not rests and tonumber(redis.call('HGET', KEYS[#KEYS], 'waiting') or 0) >= tonumber(far)
  for i = marks - 1, is_marked and marks - 1 or #KEYS do
    redis.call('HSET', KEYS[i < marks and 2 or i], 'waiting', far)
  end
end
return {
  'messages',
  skipped >= 1000 and 0 or next_due < math.huge and math.max(0, next_due - now) or -1,
  1,
  out,
  now,
  0,
  0,
  new_letters,
}
