#!lua flags=no-writes,allow-key-locking
-- Lists the records that were deleted, and the values that expired, before a given time.
--
-- KEYS[1..]  the names of deleted records by time, for all stripes; then the names of expiring values, for all stripes
-- ARGV[1]    before_ms
-- ARGV[2]    limit for each of the two lists
--
-- Returns { next_at_ms, { name, ... }, { name, ... } }. next_at_ms is when the next one was deleted or expires, or ''.
-- Retry: safe, changes nothing.

local next_at = math.huge
local next_text = ''
local most = tonumber(ARGV[2])

local function look(key, names)
  -- One more than may be returned, to learn about the next one.
  local oldest = redis.call('ZRANGE', key, 0, most - #names, 'WITHSCORES')
  for at = 1, #oldest, 2 do
    local time = tonumber(oldest[at + 1])
    if time > tonumber(ARGV[1]) or #names == most then
      if time < next_at then
        next_at, next_text = time, oldest[at + 1]
      end
      return
    end
    names[#names + 1] = oldest[at]
  end
end

-- Few stripes have such records. EXISTS counts many keys at the price of one command, so the others are passed over.
local function search(from, to, count, names)
  if count == 0 then
    return names
  end
  if from == to then
    look(KEYS[from], names)
    return names
  end
  local middle = math.floor((from + to) / 2)
  local left = redis.call('EXISTS', unpack(KEYS, from, middle))
  search(from, middle, left, names)
  return search(middle + 1, to, count - left, names)
end

local half = #KEYS / 2
local deleted = search(1, half, redis.call('EXISTS', unpack(KEYS, 1, half)), {})
local expired = search(half + 1, #KEYS, redis.call('EXISTS', unpack(KEYS, half + 1)), {})
return { next_text, deleted, expired }
