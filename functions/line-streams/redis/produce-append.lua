#!lua flags=allow-key-locking
-- Appends messages to their partitions, all or none, after trimming old messages that no group needs.
--
-- KEYS[1]     operation (string): the result of this call
-- KEYS[2..]   per partition: stream, mark (hash with a copy of the topic config)
-- ARGV[1..7]  see produce.lua
-- ARGV[8]     length_max, or 0 if the caller knows that nothing needs trimming
-- ARGV[9]     retention_ms, or 0
-- ARGV[10]    trim_max: maximum number of messages to trim per partition for length_max
-- ARGV[11..]  per message: index of its partition in KEYS, partition, key or '', payload
--
-- Returns a reply of produce.lua. The rejections are `backlog_full`, `partition_full` and `beyond_length`. Its fifth
--   value (for how long trimming can be skipped) is only set if length_max is not 0. A new `backlog_full` has a
--   seventh value, the groups that cause it. They are not part of the stored result.
-- Retry: see produce.lua.
--
-- Needs from clock.lua: now_ms
-- Needs from produce-trim.lua: trim
-- Needs from produce.lua: adopted_config, assign_partitions, finish, is_expired, now, rejection_until_ms,
--   result_until_ms, revision, skip_trim_ms, store_full_reply

local length_max = ARGV[8]
local retention_ms = ARGV[9]
local trim_max = ARGV[10]

if adopted_config then
  local topic_length_max, topic_retention_ms = string.match(adopted_config, '(%S+) (%S+)$')
  if topic_length_max ~= '-' then
    length_max = topic_length_max
  end
  retention_ms = topic_retention_ms == '-' and '0' or topic_retention_ms
end
if not assign_partitions(11, 4) then
  return { 'ordered' }
end

local limits =
  { length_max = tonumber(length_max), retention_ms = tonumber(retention_ms), trim_max = tonumber(trim_max) }
local count_by_partition, ids = {}, {}
skip_trim_ms = length_max ~= '0' and 60000
for at = 11, #ARGV, 4 do
  count_by_partition[ARGV[at]] = (count_by_partition[ARGV[at]] or 0) + 1
end
for partition_index, count in pairs(length_max == '0' and {} or count_by_partition) do
  if count > limits.length_max then
    return finish('beyond_length', rejection_until_ms)
  end
  local length = redis.call('XLEN', KEYS[2 * partition_index])
  local excess = length + count - length_max
  -- Trimming can be skipped until the stream could be full, assuming at most 1,000 appends per millisecond.
  skip_trim_ms = math.max(0, math.min(skip_trim_ms, -excess / 1000))
  if excess > 0 or retention_ms ~= '0' then
    now = now or now_ms()
    if is_expired() then
      return { 'expired', now }
    end
    local due_in_ms, blocking_groups = trim(KEYS[2 * partition_index], length, count, now, limits)
    if not due_in_ms then
      local rejection = finish('backlog_full', rejection_until_ms)
      rejection[7] = blocking_groups
      return rejection
    end
    skip_trim_ms = math.min(skip_trim_ms, due_in_ms)
  end
end
-- The store may reject a write mid-script, and the appends are then undone. They are also undone if the first id, which
-- starts with the store's time, shows that the call arrived too late.
local is_done, reply = pcall(function()
  for at = 11, #ARGV, 4 do
    local id = redis.call('XADD', KEYS[2 * ARGV[at]], '*', 'p', ARGV[at + 3], 'k', ARGV[at + 2])
    ids[#ids + 1] = ARGV[at + 1] .. ' ' .. id
    now = now or tonumber(string.match(id, '^%d+'))
    if is_expired() then
      error('expired')
    end
  end
  return finish(table.concat(ids, ';') .. ' ' .. revision, result_until_ms)
end)
if is_done then
  return reply
end
for n, id in ipairs(ids) do
  redis.call('XDEL', KEYS[2 * ARGV[4 * n + 7]], string.match(id, ' (.*)'))
end
if now and is_expired() then
  return { 'expired', now }
end
return store_full_reply(reply)
