#!lua flags=no-writes,allow-key-locking
-- Finds the members of slots that start with a prefix, in no particular order.
--
-- KEYS[1..]  per slot: stripe, live, expiring; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1]    prefix
-- ARGV[2]    number of members to find
-- ARGV[3]    number of members to scan
-- ARGV[4]    tombstone_ms
-- ARGV[5..]  per slot: its number, and the sequence number after which to scan
--
-- Returns per slot { mark, last sequence of the stripe, cursor or null at the end, member, ... }. Once enough members
--   were found or scanned, the remaining slots return their cursor unchanged.
-- Retry: safe, read-only.

local prefix = ARGV[1]
local wanted = tonumber(ARGV[2])
local left = tonumber(ARGV[3])
local tombstone_ms = tonumber(ARGV[4])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local expiring = {}
for i = 3, #KEYS, 3 do
  expiring[i / 3] = KEYS[i]
end
local some_expire = redis.call('EXISTS', unpack(expiring)) > 0

-- Returns the next members of an index, and a cursor if there may be more.
local function members_of(index, after, count)
  local members = redis.call('ZRANGE', index, '(' .. after, '+inf', 'BYSCORE', 'LIMIT', 0, count)
  left = left - #members
  return members, #members == count and tonumber(redis.call('ZSCORE', index, members[count]))
end

local function find(live, expiring, after)
  local count = left
  local found = { false, false, false }
  local function see(member)
    if string.sub(member, 1, #prefix) == prefix then
      found[#found + 1] = member
    end
  end
  local members, next = members_of(live, after, count)
  for _, member in ipairs(members) do
    see(member)
  end
  if some_expire then
    local entries, other = members_of(expiring, after, count)
    for _, entry in ipairs(entries) do
      local forgotten_at, member = string.match(entry, '^(%d+) (.*)$')
      if tonumber(forgotten_at) > now + tombstone_ms then
        see(member)
      end
    end
    next = next and other and math.min(next, other) or next or other
  end
  found[3] = next
  return found
end

local stripes = {}
local total = 0
local replies = {}
for i = 1, #KEYS / 3 do
  local stripe, live, expiring = unpack(KEYS, 3 * i - 2, 3 * i)
  local slot, after = unpack(ARGV, 2 * i + 3, 2 * i + 4)
  if not stripes[stripe] then
    local fields = redis.call('HGETALL', stripe)
    stripes[stripe] = {}
    for at = 1, #fields, 2 do
      stripes[stripe][fields[at]] = fields[at + 1]
    end
  end
  local found = left > 0 and total < wanted and find(live, expiring, after) or { false, false, after }
  found[1], found[2] = stripes[stripe][slot] or false, stripes[stripe]['last'] or false
  total = total + #found - 3
  replies[i] = found
end
return replies
