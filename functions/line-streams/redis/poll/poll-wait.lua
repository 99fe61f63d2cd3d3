#!lua flags=allow-key-locking
-- Fragment of poll.lua: finds when a consumer should poll again, and tells producers that it is waiting.
--
-- Defines: announce_wait, find_next_due_ms, has_delayed

-- Without delayed messages, group.next_delayed_ms is only the time of the next check.
local function has_delayed(poll, backlog)
  if backlog.has_delayed == nil then
    return redis.call('EXISTS', poll.delayed_key) == 1
  end
  return backlog.has_delayed
end

-- Returns when the next message can be delivered even if nothing new is produced, or math.huge for never.
local function find_next_due_ms(poll, group, backlog)
  local due_ms = backlog.next_due_ms
  -- This poll may have changed the redelivery times that had passed.
  if backlog.has_unknown_dues or due_ms <= poll.now then
    due_ms = math.huge
    for _, partition in ipairs(poll.partitions) do
      local _, first_ms = unpack(redis.call('ZRANGE', partition.due_key, 0, 0, 'WITHSCORES'))
      due_ms = math.min(due_ms, tonumber(first_ms or math.huge))
    end
  end
  -- A wait never exceeds wait_ms_max, so later delayed messages only matter to a consumer that sleeps.
  local is_delayed_soon = group.next_delayed_ms <= poll.now + poll.wait_ms_max
  if poll.is_sleeping and has_delayed(poll, backlog) or not poll.is_sleeping and is_delayed_soon then
    due_ms = math.min(due_ms, group.next_delayed_ms)
  end
  return poll.is_cut_short and poll.now or due_ms
end

-- Extends `waiting`, the time until which writers assume that a poll is waiting, beyond this wait or idle period.
local function announce_wait(poll, group, next_due_ms)
  local goes_idle = poll.wait_ms > poll.wait_ms_max and next_due_ms == math.huge and group.held_by_consumer == 0
  local wait_ms = goes_idle and poll.wait_ms or math.min(poll.wait_ms, poll.wait_ms_max)
  if goes_idle then
    redis.call('HSET', poll.group_key, 's ' .. poll.consumer, string.format('%.0f', poll.now + wait_ms))
  end
  if group.waiting_until_ms > poll.now + wait_ms then
    return
  end
  local until_ms = string.format('%.0f', poll.now + math.max(wait_ms, poll.wait_ms_max) + poll.wait_ms_max)
  -- All groups share the marks, and another group's consumer may idle for longer.
  local last_mark_key = poll.mark_keys[#poll.mark_keys]
  local is_marked = not goes_idle and tonumber(redis.call('HGET', last_mark_key, 'waiting') or 0) >= tonumber(until_ms)
  redis.call('HSET', poll.group_key, 'waiting', until_ms)
  for _, mark_key in ipairs(is_marked and {} or poll.mark_keys) do
    redis.call('HSET', mark_key, 'waiting', until_ms)
  end
end
