#!lua flags=allow-key-locking
-- Removes all entries of a board. Given a new revision it keeps the board, otherwise it deletes it.
--
-- KEYS[1]    operation (string): the result of this call; the only key with a TTL
-- KEYS[2]    board (string)
-- KEYS[3..]  its other keys: metadata, members, sequence, rankings and their scores; KEYS[6] is the all-time ranking
-- ARGV[1]    random part of the new revision, or '' to delete the board
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    the UTC day whose current and previous windows, in any time zone, are in KEYS
--
-- Returns { 'cleared', members removed } or { 'no_such_board', 0 }; or, without any change, { 'expired' | 'day', now }.
-- Retry: returns the stored result and clears nothing newer. A submit that was sent earlier has the old revision and is
--   rejected. On a full store, the operation is recorded after the rest is deleted.

local known, board = unpack(redis.call('MGET', KEYS[1], KEYS[2]))
if known then
  return { string.match(known, '^(%S+) ?(%d*)$') }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
if math.floor(now / 86400000) ~= tonumber(ARGV[4]) then
  return { 'day', now }
end

local answer = board and 'cleared' or 'no_such_board'
local removed = board and redis.call('ZCARD', KEYS[6]) or 0

local function remember()
  return redis.pcall('SET', KEYS[1], answer .. ' ' .. removed, 'PXAT', ARGV[3]).ok
end

local is_remembered = remember()
if board then
  redis.call('UNLINK', unpack(KEYS, ARGV[1] == '' and 2 or 3))
  if ARGV[1] ~= '' then
    local revision = ARGV[1] .. '-' .. string.format('%.0f', now)
    redis.call('SET', KEYS[2], revision .. string.match(board, ' .*$'))
    -- Optional: the revision only makes reads cheaper.
    redis.pcall('HSET', KEYS[3], '\255', revision)
  end
end
if not is_remembered then
  remember()
end
return { answer, removed }
