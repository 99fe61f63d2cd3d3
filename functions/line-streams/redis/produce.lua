#!lua flags=allow-key-locking
-- Fragment: validates a producer's call and detects retries. It is followed by produce-append.lua, which appends the
-- messages, or by delayed/delay.lua, which stores them until they are due. Those describe the other KEYS and ARGV.
--
-- KEYS[1]  operation: lives until answer_until_ms (refusal_until_ms if rejected); no other key has a TTL
-- KEYS[3]  mark
-- ARGV[1]  topic config as cached by the Worker, or a guess: `? <partitions> <limits or ''>`
-- ARGV[2]  expires_at_ms
-- ARGV[3]  answer_until_ms
-- ARGV[4]  refusal_until_ms
-- ARGV[5]  fingerprint
-- ARGV[6]  nonce
--
-- Returns { 'answer', text, replayed, whether a poll may be waiting, ms during which there is nothing to trim, the
--   topic behind a guess }. The text is `<partition> <id>;... <revision of the topic>` or the name of a rejection.
--   Without any change, it returns { 'mismatch', the stored operation, now }, { 'already_cancelled' },
--   { 'stale', topic } or { 'expired', now }.
-- Retry: returns the stored result, unless the topic has been recreated since.
--
-- With a guess, KEYS has the keys of that many partitions, in order, and ends with the topic. The stored topic is used
-- if it has no more partitions, and the guessed limits if there are any. Messages then have a hash instead of their
-- partition, which assign_partitions replaces.
--
-- Defines: adopted, assign_partitions, calm_ms, finish, full, is_expired, now, revision

local known = redis.call('GET', KEYS[1])
local mark = redis.call('HMGET', KEYS[3], 'config', 'waiting')
local refused = ''
local now = nil
local fingerprint, nonce, answer = string.match(known or '- - -', '^(%S+) (%S+) (.*)$')
local adopted = false
local partitions_max, guessed_limits = string.match(ARGV[1], '^%? (%d+) (.*)$')
if partitions_max then
  mark[1] = redis.call('HGET', KEYS[#KEYS], 'config')
  local partitions, limits = string.match(mark[1] or '', '^1 %S+ %d+ (%d+) (.*)$')
  if
    limits
    and tonumber(partitions) <= tonumber(partitions_max)
    and (guessed_limits == '' or guessed_limits == limits)
  then
    adopted = mark[1]
    ARGV[1] = adopted
  end
end
-- A rejected request stays rejected, because a duplicate may still arrive. Another request with this key may try again.
if string.find(',' .. nonce .. ',', ',' .. ARGV[6] .. ',', 1, true) then
  return { 'answer', answer, 0, 1, false, adopted }
end
if mark[1] ~= ARGV[1] then
  return { 'stale', mark[1] }
end
local revision, created_ms = string.match(ARGV[1], '^%S+ (%S+) (%d+)')
local appended_ms = string.match(answer, '^%d+ (%d+)%-')
local appended_to = string.match(answer, '%-%d+ (%S+)$')
-- The first release stored no revision.
if not appended_to and tonumber(appended_ms or created_ms) >= tonumber(created_ms) then
  appended_to = revision
end
-- An answer that is only kept for delayed/cancel.lua no longer holds its key.
local kept_ms = string.match(nonce, '^delayed:(%d+):')
if kept_ms and redis.call('PTTL', KEYS[1]) <= tonumber(kept_ms) then
  known = nil
end
if known and appended_to == revision then
  -- A rejected send does not hold its key: its retry may have a shorter delay.
  if appended_ms and fingerprint ~= ARGV[5] then
    return { 'mismatch', known, redis.call('TIME')[1] * 1000 }
  end
  -- cancel.lua has noted how many messages it removed. The first result would promise that they still arrive.
  if appended_ms and string.find(nonce, ',%d+$') then
    return { 'already_cancelled' }
  end
  if appended_ms then
    return { 'answer', answer, 1, 1, false, adopted }
  end
  refused = ',' .. string.sub(nonce, 1, 2048)
end
local calm_ms = false

-- ARGV has `size` values per message from `first` on, beginning with the index of its partition and the partition.
local function assign_partitions(first, size)
  local partitions = tonumber(string.match(adopted, '^%S+ %S+ %S+ (%d+)'))
  for at = first, #ARGV, size do
    local partition = tonumber(ARGV[at + 1]) % partitions
    ARGV[at] = string.format('%.0f', partition + 1)
    ARGV[at + 1] = string.format('%.0f', partition)
  end
end

local function is_expired()
  return now > tonumber(ARGV[2])
end

local function finish(text, until_ms)
  redis.call(
    'SET',
    KEYS[1],
    ARGV[5] .. ' ' .. ARGV[6] .. (string.find(text, ' ') and '' or refused) .. ' ' .. text,
    'PXAT',
    until_ms
  )
  local is_awaited = (now or 0) < tonumber(mark[2] or 0)
  return { 'answer', text, 0, is_awaited and 1 or 0, calm_ms and math.floor(calm_ms), adopted }
end

-- The reply when the store has rejected a write, because it or one of its records is full (100 MB on Upstash).
local function full(reason)
  local why = type(reason) == 'table' and reason.err or tostring(reason)
  return string.find(why, 'record size', 1, true) and finish('partition_full', ARGV[4])
    or redis.error_reply('OOM ' .. why)
end
