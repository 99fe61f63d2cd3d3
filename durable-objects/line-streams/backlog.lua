#!lua flags=no-writes,allow-key-locking
-- Counts the messages that one group has not finished.
--
-- KEYS[1]    dead (sorted set): ids of the group's dead letters
-- KEYS[2]    delayed (sorted set): ids of the topic's delayed messages
-- KEYS[3..]  per partition: stream, due (redelivery times)
-- ARGV[1]    group name
-- ARGV[2]    '1' if the group is ordered
-- ARGV[3]    age_ms, or '' if the caller does not need the last value of the result
--
-- Returns { unacknowledged messages, 1 if there may be more, delayed messages, dead letters, the time from which a
--   message older than age_ms could be delivered }. The last is nil if there is no such message.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms
-- Needs from scan.lua: count_unread, list_groups

local dead_key = KEYS[1]
local delayed_key = KEYS[2]
local group_name = ARGV[1]
local is_ordered = ARGV[2] == '1'
local age_ms = tonumber(ARGV[3])

local cutoff_ms = age_ms and now_ms() - age_ms

local function produced_ms(id)
  return id and tonumber(string.match(id, '^%d+') or '') or math.huge
end

-- Returns since when the group could have taken an old message from this partition, or math.huge.
local function deliverable_since(stream, due_key, group)
  local since_ms = math.huge
  local pending_id = group.pending > 0 and redis.call('XPENDING', stream, group_name)[2]
  if produced_ms(pending_id) < cutoff_ms then
    since_ms = tonumber(redis.call('ZSCORE', due_key, pending_id) or 0)
  end
  if is_ordered and pending_id then -- it blocks the unread messages
    return since_ms
  end
  local unread = redis.call('XRANGE', stream, '(' .. group['last-delivered-id'], '+', 'COUNT', 1)[1]
  local unread_ms = produced_ms(unread and unread[1])
  return unread_ms < cutoff_ms and math.min(since_ms, unread_ms) or since_ms
end

local count = 0
local has_more = false
local since_ms = math.huge
for i = 3, #KEYS, 2 do
  local groups = redis.pcall('XINFO', 'GROUPS', KEYS[i]) -- an error if the topic has just been deleted
  for _, group in ipairs(list_groups(groups.err and {} or groups)) do
    if group.name == group_name then
      local unread, is_truncated = count_unread(KEYS[i], group, count)
      count = count + unread + group.pending
      has_more = has_more or is_truncated
      if age_ms then
        since_ms = math.min(since_ms, deliverable_since(KEYS[i], KEYS[i + 1], group))
      end
    end
  end
end
local deliverable_ms = since_ms < math.huge and since_ms
return { count, has_more and 1 or 0, redis.call('ZCARD', delayed_key), redis.call('ZCARD', dead_key), deliverable_ms }
