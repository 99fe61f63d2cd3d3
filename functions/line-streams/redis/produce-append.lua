#!lua flags=allow-key-locking
-- Appends messages to their partitions, all or none, after trimming old messages that no group needs.
--
-- KEYS[1]     operation
-- KEYS[2..]   per partition: stream, mark
-- ARGV[1..6]  see produce.lua
-- ARGV[7]     length_max, or 0 if there is certainly nothing to trim
-- ARGV[8]     retention_ms, or 0
-- ARGV[9]     trim_max
-- ARGV[10..]  per message: index of its partition in KEYS, partition, key or '', payload
--
-- Returns as produce.lua does. The rejections are `backlog_full`, `partition_full` and `beyond_length`. The time with
--   nothing to trim is only included if the script checked.
-- Retry: see produce.lua.
--
-- Needs from produce-trim.lua: trim
-- Needs from produce.lua: adopted, assign_partitions, calm_ms, finish, full, is_expired, now, revision

if adopted then
  local length_max, retention_ms = string.match(adopted, '(%S+) (%S+)$')
  ARGV[7] = length_max == '-' and ARGV[7] or length_max
  ARGV[8] = retention_ms == '-' and '0' or retention_ms
  assign_partitions(10, 4)
end

local adding, ids = {}, {}
calm_ms = ARGV[7] ~= '0' and 60000
for at = 10, #ARGV, 4 do
  adding[ARGV[at]] = (adding[ARGV[at]] or 0) + 1
end
for place, count in pairs(ARGV[7] == '0' and {} or adding) do
  if count > tonumber(ARGV[7]) then
    return finish('beyond_length', ARGV[4])
  end
  local excess = redis.call('XLEN', KEYS[2 * place]) + count - ARGV[7]
  calm_ms = math.max(0, math.min(calm_ms, -excess / 1000)) -- no Redis appends more than 1,000 in a millisecond
  if excess > 0 or ARGV[8] ~= '0' then
    local time = now and {} or redis.call('TIME')
    now = now or time[1] * 1000 + math.floor(time[2] / 1000)
    if is_expired() then
      return { 'expired', now }
    end
    local has_room, first_ms = trim(KEYS[2 * place], excess, now)
    if not has_room then
      return finish('backlog_full', ARGV[4])
    end
    calm_ms = math.max(0, math.min(calm_ms, (first_ms or 0) + ARGV[8] - now))
  end
end
-- The store may reject a write mid-script, and the appends are then undone. They are also undone if the first id, which
-- starts with the store's time, shows that the call has come too late.
local is_done, reply = pcall(function()
  for at = 10, #ARGV, 4 do
    local id = redis.call('XADD', KEYS[2 * ARGV[at]], '*', 'p', ARGV[at + 3], 'k', ARGV[at + 2])
    ids[#ids + 1] = ARGV[at + 1] .. ' ' .. id
    now = now or tonumber(string.match(id, '^%d+'))
    if is_expired() then
      error('expired')
    end
  end
  return finish(table.concat(ids, ';') .. ' ' .. revision, ARGV[3])
end)
if is_done then
  return reply
end
for n, id in ipairs(ids) do
  redis.call('XDEL', KEYS[2 * ARGV[4 * n + 6]], string.match(id, ' (.*)'))
end
if now and is_expired() then
  return { 'expired', now }
end
return full(reply)
