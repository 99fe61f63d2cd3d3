#!lua flags=allow-key-locking
-- Judges a call of a producer, and finds the answer to a repeat. Then produce-append.lua appends its messages, or delayed/delay.lua keeps them
--   until they are due. Both follow this text in the same script, and say what else is in KEYS and ARGV.
-- KEYS[1] operation  [3] mark
-- ARGV[1] topic as the Worker has cached it  [2] expires_at_ms  [3] answer_until_ms  [4] refusal_until_ms  [5] fingerprint  [6] nonce
--
-- Returns { 'answer', text, replayed, a poll may wait, for how many ms there is nothing to trim } with text `partition id;... revision of the topic`
--   or the name of a refusal; or, if nothing was done, { 'mismatch' }, { 'already_cancelled' }, { 'stale', topic }, { 'expired', now }.
-- A repeat finds its operation and gets the first answer, unless the topic was made anew since. The operation is kept until answer_until_ms
-- (a refusal: refusal_until_ms), all else has no TTL.
local known, mark, refused, now = redis.call('GET', KEYS[1]), redis.call('HMGET', KEYS[3], 'config', 'waiting'), '', nil
local fingerprint, nonce, answer = string.match(known or '- - -', '^(%S+) (%S+) (.*)$')
-- A refused request stays refused, because a copy of it may still arrive. Another request with this key may try again.
if string.find(',' .. nonce .. ',', ',' .. ARGV[6] .. ',', 1, true) then return { 'answer', answer, 0, 1 } end
if mark[1] ~= ARGV[1] then return { 'stale', mark[1] } end
local revision, created_ms = string.match(ARGV[1], '^%S+ (%S+) (%d+)')
local appended_ms, appended_to = string.match(answer, '^%d+ (%d+)%-'), string.match(answer, '%-%d+ (%S+)$')
if not appended_to and tonumber(appended_ms or created_ms) >= tonumber(created_ms) then appended_to = revision end -- the first version wrote none
-- An answer that is only kept for delayed/cancel.lua no longer holds its key.
local kept_ms = string.match(nonce, '^delayed:(%d+):')
if kept_ms and redis.call('PTTL', KEYS[1]) <= tonumber(kept_ms) then known = nil end
if known and appended_to == revision then
  if fingerprint ~= ARGV[5] then return { 'mismatch' } end
  -- cancel.lua has noted how many messages it removed. The first result would promise that they still arrive.
  if appended_ms and string.find(nonce, ',%d+$') then return { 'already_cancelled' } end
  if appended_ms then return { 'answer', answer, 1, 1 } end
  refused = ',' .. string.sub(nonce, 1, 2048)
end
local calm_ms = false
local function is_expired() return now > tonumber(ARGV[2]) end
local function finish(text, until_ms)
  redis.call('SET', KEYS[1], ARGV[5] .. ' ' .. ARGV[6] .. (string.find(text, ' ') and '' or refused) .. ' ' .. text, 'PXAT', until_ms)
  return { 'answer', text, 0, (now or 0) < tonumber(mark[2] or 0) and 1 or 0, calm_ms and math.floor(calm_ms) }
end
-- The answer when the store has refused a write, because it or one of its records is full (100 MB on Upstash).
local function full(reason)
  local why = type(reason) == 'table' and reason.err or tostring(reason)
  return string.find(why, 'record size', 1, true) and finish('partition_full', ARGV[4]) or redis.error_reply('OOM ' .. why)
end
