#!lua flags=allow-key-locking
-- Removes consumers that hold no messages, longest idle first, to make room for new ones. A removed consumer that polls
-- again counts as new and has lost nothing.
--
-- KEYS[1]    group (hash): the group's config and consumers
-- KEYS[2..]  the stream of each partition
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    consumers_max
-- ARGV[4]    number of consumer slots that should be free
--
-- Returns { 'places', number of free slots }; or, without any change, { 'stale', group }.
-- Retry: removes no more consumers, because the slots are already free.

local group_key = KEYS[1]
local cached_config = ARGV[1]
local group_name = ARGV[2]
local consumers_max = ARGV[3]
local slots_needed = ARGV[4]

local fields = {}
local has_pending = {}
local idle = {}
local flat = redis.call('HGETALL', group_key)
for at = 1, #flat, 2 do
  fields[flat[at]] = flat[at + 1]
end
if fields.config ~= cached_config then
  return { 'stale', fields.config or false }
end
for i = 2, #KEYS do
  for _, consumer in ipairs(redis.call('XPENDING', KEYS[i], group_name)[4] or {}) do
    has_pending[consumer[1]] = true
  end
end
for field, seen_ms in pairs(fields) do
  local name = string.match(field, '^s (.+)$')
  if name and not has_pending[name] then
    idle[#idle + 1] = { name = name, seen_ms = tonumber(seen_ms) }
  end
end
table.sort(idle, function(a, b)
  return a.seen_ms < b.seen_ms
end)

local free_slots = consumers_max - (fields.consumers or 0)
for n = 1, math.min(#idle, slots_needed - free_slots) do
  local name = idle[n].name
  for i = 2, #KEYS do
    redis.call('XGROUP', 'DELCONSUMER', KEYS[i], group_name, name)
  end
  redis.call('HDEL', group_key, 's ' .. name, 'c ' .. name)
  redis.call('HINCRBY', group_key, 'consumers', -1)
  free_slots = free_slots + 1
end
return { 'places', free_slots }
