#!lua flags=allow-key-locking
-- Requeues the messages that were sent to a consumer after a given delivery, because it never received them.
--
-- KEYS[1]    operation: lives until answer_until_ms; no other key has a TTL
-- KEYS[2]    group
-- KEYS[3..]  per partition: stream, due, held; see poll.lua
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    group name
-- ARGV[5]    consumer
-- ARGV[6]    pending_max
-- ARGV[7]    when the last delivery that it received was claimed
-- ARGV[8]    nonce of that delivery
-- ARGV[9..]  per message with that nonce that it did not receive: `<index of the partition in KEYS, from 1> <id>`
--
-- Returns { 'resumed', number requeued }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.

local config = redis.call('HGET', KEYS[2], 'config')
if config ~= ARGV[1] then
  return { 'stale', config }
end
local known = redis.call('GET', KEYS[1])
if known then
  return { 'resumed', known }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end

local SENT_MAX = 10
local unheard = {}
local resumed = 0
for at = 9, #ARGV do
  unheard[ARGV[at]] = true
end
for i = 1, (#KEYS - 2) / 3 do
  local stream, due, held = KEYS[3 * i], KEYS[3 * i + 1], KEYS[3 * i + 2]
  for _, pending in ipairs(redis.call('XPENDING', stream, ARGV[4], '-', '+', ARGV[6], ARGV[5])) do
    local id = pending[1]
    local nonce, deliveries = string.match(redis.call('HGET', held, id) or '', '^(%S+) (%S+)')
    local is_later = nonce and nonce ~= '-' and nonce ~= ARGV[8] and now - pending[3] >= tonumber(ARGV[7])
    if is_later or nonce == ARGV[8] and unheard[i .. ' ' .. id] then
      local counted = pending[4] < SENT_MAX and deliveries - 1 or deliveries
      redis.call('HSET', held, id, string.format('- %d %s', tonumber(counted), ARGV[5]))
      redis.call('ZADD', due, now, id)
      resumed = resumed + 1
    end
  end
end
-- poll.lua uses `quiet` to skip its check for due messages.
if resumed > 0 then
  redis.call('HDEL', KEYS[2], 'quiet')
end
redis.pcall('SET', KEYS[1], resumed, 'PXAT', ARGV[3])
return { 'resumed', resumed }
