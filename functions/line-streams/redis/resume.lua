#!lua flags=allow-key-locking
-- Requeues the messages that were sent to a consumer after a given delivery, because it never received them.
--
-- KEYS[1]    operation (string): the result of this call. Expires at result_until_ms; no other key has a TTL
-- KEYS[2]    group (hash): the group's config and consumers
-- KEYS[3..]  per partition: stream, due, held; see poll.lua
-- ARGV[1]    group config as cached by the Worker
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    group name
-- ARGV[5]    consumer name
-- ARGV[6]    pending_max: maximum number of messages that a consumer may hold
-- ARGV[7]    claim time (ms) of the last delivery that the consumer received
-- ARGV[8]    nonce of that delivery
-- ARGV[9..]  per message of that delivery that the consumer missed: `<index of the partition in KEYS, from 1> <id>`
--
-- Returns { 'resumed', number requeued }; or, without any change, { 'stale', group } or { 'expired', now }.
-- Retry: returns the stored result.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local group_key = KEYS[2]
local cached_config = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local group_name = ARGV[4]
local consumer = ARGV[5]
local pending_max = ARGV[6]
local last_claimed_ms = tonumber(ARGV[7])
local last_nonce = ARGV[8]

local config = redis.call('HGET', group_key, 'config')
if config ~= cached_config then
  return { 'stale', config }
end
local recorded = redis.call('GET', operation_key)
if recorded then
  return { 'resumed', recorded }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end

-- After this many attempts, even a missed delivery counts toward deliveries_max, so that a message cannot be requeued
-- forever.
local SENT_MAX = 10
local is_missed = {}
local resumed = 0
for at = 9, #ARGV do
  is_missed[ARGV[at]] = true
end
for i = 1, (#KEYS - 2) / 3 do
  local stream, due, held = KEYS[3 * i], KEYS[3 * i + 1], KEYS[3 * i + 2]
  for _, pending in ipairs(redis.call('XPENDING', stream, group_name, '-', '+', pending_max, consumer)) do
    local id = pending[1]
    local nonce, deliveries = string.match(redis.call('HGET', held, id) or '', '^(%S+) (%S+)')
    local is_later = nonce and nonce ~= '-' and nonce ~= last_nonce and now - pending[3] >= last_claimed_ms
    if is_later or nonce == last_nonce and is_missed[i .. ' ' .. id] then
      local new_deliveries = pending[4] < SENT_MAX and deliveries - 1 or deliveries
      redis.call('HSET', held, id, string.format('- %d %s', tonumber(new_deliveries), consumer))
      redis.call('ZADD', due, now, id)
      resumed = resumed + 1
    end
  end
end
-- poll.lua skips its check for due messages until the time in `quiet`, so that time must be cleared.
if resumed > 0 then
  redis.call('HDEL', group_key, 'quiet')
end
redis.pcall('SET', operation_key, resumed, 'PXAT', result_until_ms)
return { 'resumed', resumed }
