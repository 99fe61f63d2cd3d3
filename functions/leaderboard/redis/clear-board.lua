#!lua flags=allow-key-locking
-- Removes all entries of a board. With a new revision in ARGV[1] the empty board remains; otherwise it is deleted.
--
-- KEYS[1]    operation (string): the result of this call; the only key with a TTL
-- KEYS[2]    board (string): the board's configuration
-- KEYS[3..]  the board's other keys: metadata, members, sequence, rankings with their scores and metadata; KEYS[6] is
--            the all-time ranking
-- ARGV[1]    random part of the new revision, or '' to delete the board
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    the UTC day whose current and previous windows, in any time zone, are in KEYS
--
-- Returns { 'cleared', members removed } or { 'no_such_board', 0 }; or, without any change, { 'expired' | 'day', now }.
-- Retry: returns the stored result and clears nothing newer. A submit that was sent earlier has the old revision and is
--   rejected. If Redis is out of memory, the result is stored after the deletion has freed space.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local board_key = KEYS[2]
local metadata_key = KEYS[3]
local all_time_key = KEYS[6]
local revision_prefix = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local utc_day = tonumber(ARGV[4])

local recorded, board = unpack(redis.call('MGET', operation_key, board_key))
if recorded then
  return { string.match(recorded, '^(%S+) ?(%d*)$') }
end
local now = now_ms()
if now > expires_at_ms then
  return { 'expired', now }
end
if math.floor(now / 86400000) ~= utc_day then
  return { 'day', now }
end

local result = board and 'cleared' or 'no_such_board'
local removed = board and redis.call('ZCARD', all_time_key) or 0

local function record_result()
  return redis.pcall('SET', operation_key, result .. ' ' .. removed, 'PXAT', result_until_ms).ok
end

local is_recorded = record_result()
if board then
  redis.call('UNLINK', unpack(KEYS, revision_prefix == '' and 2 or 3))
  if revision_prefix ~= '' then
    local revision = revision_prefix .. '-' .. string.format('%.0f', now)
    redis.call('SET', board_key, revision .. string.match(board, ' .*$'))
    -- pcall: this copy of the revision is only an optimization for reads, so a failed write is harmless.
    redis.pcall('HSET', metadata_key, '\255', revision)
  end
end
if not is_recorded then
  record_result()
end
return { result, removed }
