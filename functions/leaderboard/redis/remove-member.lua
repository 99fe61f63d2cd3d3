#!lua flags=allow-key-locking
-- Removes a member and everything stored about it from the board and from its current and previous windows.
--
-- KEYS[1]    operation (string): the result of this call; the only key that gets a TTL
-- KEYS[2]    board (string): the board's configuration
-- KEYS[3]    metadata (hash): each member's metadata
-- KEYS[4]    members (hash): each member's scores and tiebreakers
-- KEYS[5..]  rankings: all-time; the current and previous UTC day, week and month; the periods that can be current or
--            previous in other time zones. Then the scores of each ranking, and then the metadata of each
-- ARGV[1]    member
-- ARGV[2]    expires_at_ms: deadline after which the call is rejected
-- ARGV[3]    result_until_ms: when the stored result expires
-- ARGV[4]    the UTC day for which the rankings in KEYS were chosen
-- ARGV[5..]  ranking ids, in the order of KEYS. Last, the definition that the board must have, or ''
--
-- Returns { 'removed' | 'no_such_board' }; or, without any change, { 'expired', now } or { 'day', now }.
-- Retry: returns the stored result and removes no newer score. If Redis is out of memory, the result is stored after
--   the deletion has freed space.
--
-- Needs from clock.lua: now_ms

local operation_key = KEYS[1]
local board_key = KEYS[2]
local metadata_key = KEYS[3]
local members_key = KEYS[4]
local member = ARGV[1]
local expires_at_ms = tonumber(ARGV[2])
local result_until_ms = ARGV[3]
local utc_day = tonumber(ARGV[4])
local definition = ARGV[#ARGV]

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

if board and definition ~= '' and definition ~= string.match(board, '^%S+ %S+ (.*)$') then
  board = false
end
local last_ranking = #ARGV - 1
local result = board and 'removed' or 'no_such_board'

local function record_result()
  return redis.pcall('SET', operation_key, result, 'PXAT', result_until_ms).ok
end

local is_recorded = record_result()
if board then
  local tie, windows, rank_mode, zone = string.match(board, '^%S+ %S+ %d %S+ %S+ (%S+) (%S+) (%S+) ?(%S*)')
  local element_by_ranking = {}
  if tie == 'member' then
    for i, window in ipairs({ '', 'daily', 'daily', 'weekly', 'weekly', 'monthly', 'monthly' }) do
      if string.find(windows, window, 1, true) then
        element_by_ranking[ARGV[4 + i]] = member
      end
    end
    for i = 12, zone ~= '' and last_ranking or 0 do
      element_by_ranking[ARGV[i]] = member
    end
  else
    -- Elements here are `<tiebreaker>:<member>`. Never remove the bare name, which could equal another member's
    -- element.
    for place, id in string.gmatch(redis.call('HGET', members_key, member) or '', '%S+ (%S+) ([^;]+);') do
      element_by_ranking[id] = place .. ':' .. member
    end
    redis.call('HDEL', members_key, member)
  end
  local has_window_metadata = windows ~= '-' and redis.call('HEXISTS', metadata_key, '\254') == 1
  for i = 5, last_ranking do
    local element = element_by_ranking[ARGV[i]]
    local score = element and rank_mode == 'dense' and redis.call('ZSCORE', KEYS[i], element)
    if element then
      redis.call('ZREM', KEYS[i], element)
    end
    if element and has_window_metadata and i > 5 then
      redis.call('HDEL', KEYS[i + 2 * (last_ranking - 4)], member)
    end
    if score and redis.call('ZCOUNT', KEYS[i], score, score) == 0 then
      redis.call('ZREMRANGEBYSCORE', KEYS[i + last_ranking - 4], score, score)
    end
  end
  redis.call('HDEL', metadata_key, member)
end
if not is_recorded then
  record_result()
end
return { result }
