#!lua flags=allow-key-locking
-- Deletes a group with its pending messages and dead letters. The topic keeps its messages.
--
-- KEYS[1]    operation
-- KEYS[2]    topic
-- KEYS[3]    group
-- KEYS[4]    dead
-- KEYS[5]    letters
-- KEYS[6..]  per partition: stream, due, held
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    group name
-- ARGV[3]    expires_at_ms
-- ARGV[4]    answer_until_ms
--
-- Returns { 'deleted' }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result and does not delete a newer group.

if redis.call('EXISTS', KEYS[1]) == 1 then
  return { 'deleted' }
end
local config = redis.call('HGET', KEYS[3], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[3]) then
  return { 'expired', now }
end

redis.call('HDEL', KEYS[2], 'g ' .. ARGV[2])
redis.call('UNLINK', KEYS[3], KEYS[4], KEYS[5])
for i = 6, #KEYS, 3 do
  if redis.call('EXISTS', KEYS[i]) == 1 then
    redis.call('XGROUP', 'DESTROY', KEYS[i], ARGV[2])
  end
  redis.call('UNLINK', KEYS[i + 1], KEYS[i + 2])
end
redis.pcall('SET', KEYS[1], '1', 'PXAT', ARGV[4]) -- a full store still deletes
return { 'deleted' }
