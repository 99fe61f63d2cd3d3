#!lua flags=allow-key-locking
-- Fragment: appends delayed messages to their partitions once they are due. A message is appended exactly once, because
-- the same script removes it from `delayed`. keys.ts describes `delayed` and `messages`.
--
-- `streams` maps partitions to the caller's streams. Messages for other partitions stay, and those for partitions that
-- the topic does not have are deleted.
--
-- When a partition is full, its first due message, the head, gets a score that ends in .5 and is retried. Its other due
-- messages are parked at scores from PARKED_OFFSET * (partition + 1) on, so that they do not block the due messages of
-- other partitions.
--
-- append_due returns the time until which no message is due, at most RECHECK_MS ahead, and whether another partition
-- has a message to retry. If so, the poll of that partition has to check too. A third value is the number of delayed
-- messages that remain, or nil if there are too many to tell. Once the budget is spent, the remaining messages stay
-- due, in their order.
--
-- Needs from budget.lua: has_budget, spend_on_copy
-- Defines: PARKED_OFFSET, append_due

local DUE_MAX = 100
local FIRST_PAGE_SIZE = 16
local PARK_MAX = 1000
local FULL_RETRY_MS = 5000
-- A send does not tell the groups about a message that is due later than this, so all versions must agree on it.
local RECHECK_MS = 604800000
local PARKED_OFFSET = 1e13

-- Returns a function that gives the stored text of ids[n]. Large messages spend the budget within the first page, so
-- that the others are never loaded.
local function text_reader(messages_key, ids)
  local texts = {}
  return function(n)
    while #texts < n do
      local last = #texts == 0 and math.min(#ids, FIRST_PAGE_SIZE) or #ids
      for _, text in ipairs(redis.call('HMGET', messages_key, unpack(ids, #texts + 1, last))) do
        texts[#texts + 1] = text
      end
    end
    return texts[n]
  end
end

local function append_due(delayed_key, messages_key, streams, partitions, now)
  local listed = redis.call('ZRANGE', delayed_key, 0, DUE_MAX - 1, 'WITHSCORES')
  local ids = {}
  local scores = {}
  local has_head = {}
  local done = {}
  local rescored = {}
  local is_blocked = {}
  local next_ms = now + RECHECK_MS
  local has_other_retry = false
  local function parse_partition(id)
    return string.match(id, '%d+$')
  end
  local function check_again_at(ms)
    next_ms = math.min(next_ms, ms)
  end
  local function rescore(id, score)
    rescored[#rescored + 1], rescored[#rescored + 2] = string.format('%.1f', score), id
  end
  local function park(id, score)
    rescore(id, PARKED_OFFSET * (parse_partition(id) + 1) + score)
  end
  local function append(id, text)
    local stream = streams[parse_partition(id)]
    local message = text and cjson.decode(text)
    local is_rejected = stream
      and message
      and type(redis.pcall('XADD', stream, '*', 'p', message[2], 'k', message[1])) ~= 'string'
    if not is_rejected then
      done[#done + 1] = id
      spend_on_copy(text or '')
    end
    return not is_rejected
  end
  -- Appends a partition's parked messages, and returns whether any are left. If so, the next one becomes the head.
  local function append_parked(partition, score)
    local from = PARKED_OFFSET * (partition + 1)
    local limit = math.max(2, DUE_MAX - #done)
    local parked = redis.call(
      'ZRANGEBYSCORE',
      delayed_key,
      string.format('%.0f', from),
      string.format('(%.0f', from + PARKED_OFFSET),
      'LIMIT',
      0,
      limit
    )
    local read_text = text_reader(messages_key, parked)
    for n, id in ipairs(parked) do
      local is_left = n == limit or not has_budget()
      if is_left or not append(id, read_text(n)) then
        check_again_at(is_left and now or now + FULL_RETRY_MS)
        rescore(id, score)
        return true
      end
    end
    return false
  end

  for n = 1, #listed, 2 do
    local id = listed[n]
    local score = tonumber(listed[n + 1])
    local partition = parse_partition(listed[n])
    if score % 1 > 0 then
      has_head[partition] = true
    end
    -- Parked messages wait until their partition's head is appended. If the head is already gone, they are due now.
    if score >= PARKED_OFFSET then
      score = has_head[partition] and math.huge or score % PARKED_OFFSET
    end
    if score > now then
      check_again_at(score)
    elseif streams[partition] or tonumber(partition) >= partitions then
      ids[#ids + 1], scores[id] = id, score
    elseif score % 1 > 0 then
      has_other_retry = true
      check_again_at(now + FULL_RETRY_MS)
    else
      check_again_at(score)
    end
  end
  local read_text = text_reader(messages_key, ids)
  for n, id in ipairs(ids) do
    local score = scores[id]
    local partition = parse_partition(id)
    if is_blocked[partition] then
      park(id, score)
    elseif not has_budget() then
      check_again_at(now)
    elseif not append(id, read_text(n)) then
      is_blocked[partition] = true
      check_again_at(now + FULL_RETRY_MS)
      if score % 1 == 0 then
        rescore(id, score - 0.5)
      end
    elseif score % 1 > 0 then
      is_blocked[partition] = append_parked(partition, score)
    end
  end
  local has_more = #listed == 2 * DUE_MAX and tonumber(listed[#listed]) <= now
  local overflow = has_more
      and next(is_blocked)
      and redis.call('ZRANGE', delayed_key, DUE_MAX, DUE_MAX + PARK_MAX - 1, 'WITHSCORES')
    or {}
  for n = 1, #overflow, 2 do
    if is_blocked[parse_partition(overflow[n])] and tonumber(overflow[n + 1]) <= now then
      park(overflow[n], overflow[n + 1])
    end
  end
  local is_rescored = #rescored > 0 and type(redis.pcall('ZADD', delayed_key, unpack(rescored))) == 'number'
  if #done > 0 then
    redis.call('ZREM', delayed_key, unpack(done))
    redis.call('HDEL', messages_key, unpack(done))
  end
  if has_more and (is_rescored or #done > 0) then
    check_again_at(now)
  end
  return next_ms, has_other_retry, #listed < 2 * DUE_MAX and #listed / 2 - #done or nil
end
