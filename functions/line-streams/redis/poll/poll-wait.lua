#!lua flags=allow-key-locking
-- Fragment, step 4 of poll.lua: builds the reply, and tells producers about a consumer that is going to wait.
--
-- Needs from add.lua: new_letters
-- Needs from poll.lua: consumer, delayed_ms, due_of, free, group, is_ordered, next_due, now, out, parts, room, skipped
-- Needs from poll-new.lua: sleeps

local until_ms = tonumber(group[5] or 0)
local marks = 3 * #parts + 7
if #out > 0 or ARGV[7] == '0' then
  return { 'messages', -1, until_ms > now and 1 or 0, out, now, math.min(room, free) <= 0 and 1 or 0, new_letters }
end
if is_ordered or next_due <= now then
  next_due = math.huge
  for i = 1, #parts do
    local first_ms = redis.call('ZRANGE', due_of(i), 0, 0, 'WITHSCORES')[2]
    if first_ms then
      next_due = math.min(next_due, tonumber(first_ms))
    end
  end
end
-- No wait is longer, but a sleep is. Without delayed messages, `delayed_ms` is only the time to look for them again.
if sleeps and redis.call('EXISTS', KEYS[marks - 2]) == 1 or not sleeps and delayed_ms <= now + ARGV[16] then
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
  new_letters,
}
