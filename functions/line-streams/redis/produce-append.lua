#!lua flags=allow-key-locking
-- The last part of the script that appends messages to their partitions, all or none. produce.lua stands before it and judges the call.
--   First trims old messages that no group needs (produce-trim.lua, the part before that).
-- KEYS[1] operation; then for each partition: stream, mark
-- ARGV[1..6] see produce.lua  [7] length_max, or 0 if there is nothing to trim for sure  [8] retention_ms or 0  [9] trim_max; then for each message:
--   place in KEYS, partition, key or '', payload
-- Refusals: `backlog_full`, `partition_full`, `beyond_length`. The number of calm ms is only in the answer if the script did look.
local adding, ids = {}, {}
calm_ms = ARGV[7] ~= '0' and 60000
for at = 10, #ARGV, 4 do adding[ARGV[at]] = (adding[ARGV[at]] or 0) + 1 end
for place, count in pairs(ARGV[7] == '0' and {} or adding) do
  if count > tonumber(ARGV[7]) then return finish('beyond_length', ARGV[4]) end
  local excess = redis.call('XLEN', KEYS[2 * place]) + count - ARGV[7]
  calm_ms = math.max(0, math.min(calm_ms, -excess / 1000)) -- no Redis appends more than 1,000 in a millisecond
  if excess > 0 or ARGV[8] ~= '0' then
    local time = now and {} or redis.call('TIME')
    now = now or time[1] * 1000 + math.floor(time[2] / 1000)
    if is_expired() then return { 'expired', now } end
    local has_room, first_ms = trim(KEYS[2 * place], excess, now)
    if not has_room then return finish('backlog_full', ARGV[4]) end
    calm_ms = math.max(0, math.min(calm_ms, (first_ms or 0) + ARGV[8] - now))
  end
end
-- The store may refuse a write in the middle. Then nothing stays appended, and neither when the first id, which begins with the store's time,
-- shows that the call has come too late.
local is_done, reply = pcall(function()
  for at = 10, #ARGV, 4 do
    local id = redis.call('XADD', KEYS[2 * ARGV[at]], '*', 'p', ARGV[at + 3], 'k', ARGV[at + 2])
    ids[#ids + 1] = ARGV[at + 1] .. ' ' .. id
    now = now or tonumber(string.match(id, '^%d+'))
    if is_expired() then error('expired') end
  end
  return finish(table.concat(ids, ';') .. ' ' .. revision, ARGV[3])
end)
if is_done then return reply end
for n, id in ipairs(ids) do redis.call('XDEL', KEYS[2 * ARGV[4 * n + 6]], string.match(id, ' (.*)')) end
if now and is_expired() then return { 'expired', now } end
return full(reply)
