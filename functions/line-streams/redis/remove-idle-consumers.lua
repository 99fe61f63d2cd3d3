#!lua flags=allow-key-locking
-- Removes consumers that hold no message, so that new ones have a place: those first that have been silent longest. One that polls
-- again is a new one, and has lost nothing.
--
-- KEYS[1] group; then the stream of each partition
-- ARGV[1] group as the Worker has cached it  [2] group's name  [3] consumers_max  [4] how many places shall be free
--
-- Returns { 'places', how many are free } or, if nothing was done, { 'stale', group }. A repeat finds the places free.
local fields, holds, idle = {}, {}, {}
local flat = redis.call('HGETALL', KEYS[1])
for at = 1, #flat, 2 do fields[flat[at]] = flat[at + 1] end
if fields.config ~= ARGV[1] then return { 'stale', fields.config or false } end
for i = 2, #KEYS do
  for _, consumer in ipairs(redis.call('XPENDING', KEYS[i], ARGV[2])[4] or {}) do holds[consumer[1]] = true end
end
for field, seen_ms in pairs(fields) do
  local name = string.match(field, '^s (.+)$')
  if name and not holds[name] then idle[#idle + 1] = { name = name, seen_ms = tonumber(seen_ms) } end
end
table.sort(idle, function(a, b) return a.seen_ms < b.seen_ms end)

local free = ARGV[3] - (fields.consumers or 0)
for n = 1, math.min(#idle, ARGV[4] - free) do
  local name = idle[n].name
  for i = 2, #KEYS do redis.call('XGROUP', 'DELCONSUMER', KEYS[i], ARGV[2], name) end
  redis.call('HDEL', KEYS[1], 's ' .. name, 'c ' .. name)
  redis.call('HINCRBY', KEYS[1], 'consumers', -1)
  free = free + 1
end
return { 'places', free }
