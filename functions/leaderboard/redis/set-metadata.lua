#!lua flags=allow-key-locking
-- Replaces a member's metadata in every ranking. The member's scores and ranks do not change.
--
-- KEYS[1]  operation (string): the result of this call; the only key that gets a TTL
-- KEYS[2]  board (string): the board's configuration
-- KEYS[3]  metadata (hash): each member's metadata
-- KEYS[4]  members (hash): each member's scores and tiebreakers
-- KEYS[5]  the all-time ranking, see submit.lua
-- KEYS[6..] the metadata of each window that the board can have on the day of ARGV[5], see submit-metadata.lua
-- ARGV[1]  member
-- ARGV[2]  the new metadata, as JSON
-- ARGV[3]  expires_at_ms: deadline after which the call is rejected
-- ARGV[4]  result_until_ms: when the stored result expires
-- ARGV[5]  the UTC day
--
-- Returns { 'replaced' }; or, without replacing anything, { 'no_such_board' | 'no_such_member' | 'metadata_full' },
--   { 'expired' | 'day', now } or an OOM error if the store is full.
-- Retry: returns the stored result and replaces nothing newer.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local board_key = KEYS[2]
local metadata_key = KEYS[3]
local members_key = KEYS[4]
local all_time_key = KEYS[5]
local member = ARGV[1]
local metadata = ARGV[2]
local expires_at_ms = tonumber(ARGV[3])
local result_until_ms = ARGV[4]
local utc_day = tonumber(ARGV[5])

local recorded, board = unpack(redis.call('MGET', operation_key, board_key))
if recorded then
  return { recorded }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
if math.floor(now / 86400000) ~= utc_day then
  return { 'day', now }
end

local function finish(result)
  redis.call('SET', operation_key, result, 'PXAT', result_until_ms)
  return { result }
end

if not board then
  return finish('no_such_board')
end
local tie, windows = string.match(board, '^%S+ %S+ %d %S+ %S+ (%S+) (%S+)')
local is_member
if tie == 'member' then
  is_member = redis.call('ZSCORE', all_time_key, member)
else
  is_member = redis.call('HEXISTS', members_key, member) == 1
end
if not is_member then
  return finish('no_such_member')
end
local reply = finish('replaced')
local stored = redis.pcall('HSET', metadata_key, '\255', string.match(board, '^%S+'), member, metadata)
if type(stored) ~= 'table' then
  if windows ~= '-' and redis.call('HEXISTS', metadata_key, '\254') == 1 then
    for i = 6, #KEYS do
      redis.call('HDEL', KEYS[i], member)
    end
  end
  return reply
end
if string.find(stored.err, 'record size', 1, true) then
  return finish('metadata_full')
end
redis.call('DEL', operation_key)
return redis.error_reply('OOM ' .. stored.err)
