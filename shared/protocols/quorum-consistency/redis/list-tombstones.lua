#!lua flags=no-writes,allow-key-locking
-- Lists the records that were deleted, and the values that expired, before a given time.
--
-- KEYS[1..]  the names of deleted records by time, for all stripes; then the names of expiring values, for all stripes
-- ARGV[1]    before_ms
-- ARGV[2]    limit for each of the two lists
--
-- Returns { next_at_ms, { name, ... }, { name, ... } }. next_at_ms is the earliest deletion or expiry time among the
--   records not listed, or ''.
-- Retry: safe, changes nothing.

local before_ms = tonumber(ARGV[1])
local limit = tonumber(ARGV[2])

local next_at_ms = math.huge
local next_at_text = ''

local function collect(key, names)
  -- Read one more than the limit allows, to find next_at_ms.
  local oldest = redis.call('ZRANGE', key, 0, limit - #names, 'WITHSCORES')
  for at = 1, #oldest, 2 do
    local time = tonumber(oldest[at + 1])
    if time > before_ms or #names == limit then
      if time < next_at_ms then
        next_at_ms, next_at_text = time, oldest[at + 1]
      end
      return
    end
    names[#names + 1] = oldest[at]
  end
end

-- Few stripes have such records. EXISTS counts many keys in one command, so bisection skips the empty ones.
local function search(from, to, count, names)
  if count == 0 then
    return names
  end
  if from == to then
    collect(KEYS[from], names)
    return names
  end
  local middle = math.floor((from + to) / 2)
  local left_count = redis.call('EXISTS', unpack(KEYS, from, middle))
  search(from, middle, left_count, names)
  return search(middle + 1, to, count - left_count, names)
end

local half = #KEYS / 2
local deleted = search(1, half, redis.call('EXISTS', unpack(KEYS, 1, half)), {})
local expired = search(half + 1, #KEYS, redis.call('EXISTS', unpack(KEYS, half + 1)), {})
return { next_at_text, deleted, expired }
