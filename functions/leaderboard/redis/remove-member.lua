#!lua flags=allow-key-locking
-- Removes a member and everything stored about it from the board and from its current and previous windows.
--
-- KEYS[1]    operation (string): the result of this call; the only key that gets a TTL
-- KEYS[2]    board
-- KEYS[3]    metadata
-- KEYS[4]    members
-- KEYS[5..]  rankings: all-time; the current and previous UTC day, week and month; those that other time zones can
--            have. Then the scores of each ranking
-- ARGV[1]    member
-- ARGV[2]    expires_at_ms
-- ARGV[3]    answer_until_ms
-- ARGV[4]    the UTC day of the periods
-- ARGV[5..]  ranking ids, in the order of KEYS. Last, the definition that the board must have, or ''
--
-- Returns { 'removed' | 'no_such_board' }; or, without any change, { 'expired', now } or { 'day', now }.
-- Retry: returns the stored result and removes no newer score. On a full store, the operation is recorded after the
--   rest is deleted.

local known, board = unpack(redis.call('MGET', KEYS[1], KEYS[2]))
if known then
  return { known }
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
if now > tonumber(ARGV[2]) then
  return { 'expired', now }
end
if math.floor(now / 86400000) ~= tonumber(ARGV[4]) then
  return { 'day', now }
end

local definition = ARGV[#ARGV]
if board and definition ~= '' and definition ~= string.match(board, '^%S+ %S+ (.*)$') then
  board = false
end
local last = #ARGV - 1
local answer = board and 'removed' or 'no_such_board'

local function remember()
  return redis.pcall('SET', KEYS[1], answer, 'PXAT', ARGV[3]).ok
end

local is_remembered = remember()
if board then
  local tie, windows, rank_mode, zone = string.match(board, '^%S+ %S+ %d %S+ %S+ (%S+) (%S+) (%S+) ?(%S*)')
  local element_in = {}
  if tie == 'member' then
    for i, window in ipairs({ '', 'daily', 'daily', 'weekly', 'weekly', 'monthly', 'monthly' }) do
      if string.find(windows, window, 1, true) then
        element_in[ARGV[4 + i]] = ARGV[1]
      end
    end
    for i = 12, zone ~= '' and last or 0 do
      element_in[ARGV[i]] = ARGV[1]
    end
  else
    -- The bare name is never removed here: it could look like the element of another member.
    for place, id in string.gmatch(redis.call('HGET', KEYS[4], ARGV[1]) or '', '%S+ (%S+) ([^;]+);') do
      element_in[id] = place .. ':' .. ARGV[1]
    end
    redis.call('HDEL', KEYS[4], ARGV[1])
  end
  for i = 5, last do
    local element = element_in[ARGV[i]]
    local score = element and rank_mode == 'dense' and redis.call('ZSCORE', KEYS[i], element)
    if element then
      redis.call('ZREM', KEYS[i], element)
    end
    if score and redis.call('ZCOUNT', KEYS[i], score, score) == 0 then
      redis.call('ZREMRANGEBYSCORE', KEYS[i + last - 4], score, score)
    end
  end
  redis.call('HDEL', KEYS[3], ARGV[1])
end
if not is_remembered then
  remember()
end
return { answer }
