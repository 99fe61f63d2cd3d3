#!lua flags=allow-key-locking
-- Fragment: appends delayed messages to their partitions once they are due. A message is appended exactly once, because
-- the same script removes it from the set. keys.ts describes `delayed` and `messages`.
--
-- `streams` maps partitions to the caller's streams. Messages for other partitions stay, and those for partitions that
-- the topic does not have are deleted.
--
-- append_due returns the time until which no message is due, at most NONE_MS ahead, and whether another partition has a
-- message to retry. If so, the poll of that partition has to check too.
--
-- Defines: ASIDE, append_due

local DUE_MAX = 100
local ASIDE_MAX = 1000
local FULL_MS = 5000
local NONE_MS = 604800000
local ASIDE = 1e13

local function append_due(delayed, messages, streams, partitions, now)
  local listed = redis.call('ZRANGE', delayed, 0, DUE_MAX - 1, 'WITHSCORES')
  local ids = {}
  local scores = {}
  local first = {}
  local done = {}
  local moved = {}
  local is_waiting = {}
  local next_ms = now + NONE_MS
  local is_elsewhere = false
  local function partition_of(id)
    return string.match(id, '%d+$')
  end
  local function look_at(ms)
    next_ms = math.min(next_ms, ms)
  end
  local function move(id, score)
    moved[#moved + 1], moved[#moved + 2] = string.format('%.1f', score), id
  end
  local function move_aside(id, score)
    move(id, ASIDE * (partition_of(id) + 1) + score)
  end
  local function append(id, text)
    local stream = streams[partition_of(id)]
    local message = text and cjson.decode(text)
    local is_refused = stream
      and message
      and type(redis.pcall('XADD', stream, '*', 'p', message[2], 'k', message[1])) ~= 'string'
    if not is_refused then
      done[#done + 1] = id
    end
    return not is_refused
  end
  -- Returns whether any are left. If so, the next one becomes the first.
  local function append_aside(partition, score)
    local from = ASIDE * (partition + 1)
    local max = math.max(2, DUE_MAX - #done)
    local others = redis.call(
      'ZRANGEBYSCORE',
      delayed,
      string.format('%.0f', from),
      string.format('(%.0f', from + ASIDE),
      'LIMIT',
      0,
      max
    )
    for n, text in ipairs(#others > 0 and redis.call('HMGET', messages, unpack(others)) or {}) do
      if n == max or not append(others[n], text) then
        look_at(n == max and now or now + FULL_MS)
        move(others[n], score)
        return true
      end
    end
    return false
  end

  for n = 1, #listed, 2 do
    local id = listed[n]
    local score = tonumber(listed[n + 1])
    local partition = partition_of(listed[n])
    if score % 1 > 0 then
      first[partition] = true
    end
    -- Without a first one, which an earlier release has appended, those aside are due.
    if score >= ASIDE then
      score = first[partition] and math.huge or score % ASIDE
    end
    if score > now then
      look_at(score)
    elseif streams[partition] or tonumber(partition) >= partitions then
      ids[#ids + 1], scores[id] = id, score
    elseif score % 1 > 0 then
      is_elsewhere = true
      look_at(now + FULL_MS)
    else
      look_at(score)
    end
  end
  for n, text in ipairs(#ids > 0 and redis.call('HMGET', messages, unpack(ids)) or {}) do
    local id = ids[n]
    local score = scores[ids[n]]
    local partition = partition_of(ids[n])
    if is_waiting[partition] then
      move_aside(id, score)
    elseif not append(id, text) then
      is_waiting[partition] = true
      look_at(now + FULL_MS)
      if score % 1 == 0 then
        move(id, score - 0.5)
      end
    elseif score % 1 > 0 then
      is_waiting[partition] = append_aside(partition, score)
    end
  end
  local has_more = #listed == 2 * DUE_MAX and tonumber(listed[#listed]) <= now
  local behind = has_more
      and next(is_waiting)
      and redis.call('ZRANGE', delayed, DUE_MAX, DUE_MAX + ASIDE_MAX - 1, 'WITHSCORES')
    or {}
  for n = 1, #behind, 2 do
    if is_waiting[partition_of(behind[n])] and tonumber(behind[n + 1]) <= now then
      move_aside(behind[n], behind[n + 1])
    end
  end
  local is_moved = #moved > 0 and type(redis.pcall('ZADD', delayed, unpack(moved))) == 'number'
  if #done > 0 then
    redis.call('ZREM', delayed, unpack(done))
    redis.call('HDEL', messages, unpack(done))
  end
  if has_more and (is_moved or #done > 0) then
    look_at(now)
  end
  return next_ms, is_elsewhere
end
