#!lua flags=no-writes,allow-key-locking
-- Finds the members of slots that start with a prefix, in no particular order.
--
-- KEYS[1..]  per slot: stripe, live, expiring; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1]    prefix
-- ARGV[2]    number of members to find
-- ARGV[3]    number of members to scan
-- ARGV[4]    tombstone_ms: how long a tombstone is retained
-- ARGV[5..]  per slot: its number, and the sequence number after which to scan
--
-- Returns per slot { mark, last sequence number of the stripe, cursor or null at the end, member, ... }. Once enough
--   members were found or scanned, the remaining slots return their cursor unchanged.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms

local prefix = ARGV[1]
local find_max = tonumber(ARGV[2])
local scan_max = tonumber(ARGV[3])
local tombstone_ms = tonumber(ARGV[4])

local scan_budget = scan_max
local now = now_ms()
local expiring_keys = {}
for i = 3, #KEYS, 3 do
  expiring_keys[i / 3] = KEYS[i]
end
local has_expiring = redis.call('EXISTS', unpack(expiring_keys)) > 0

-- Returns the next members of an index, and a cursor if there may be more.
local function scan_index(index, after, count)
  local members = redis.call('ZRANGE', index, '(' .. after, '+inf', 'BYSCORE', 'LIMIT', 0, count)
  scan_budget = scan_budget - #members
  return members, #members == count and tonumber(redis.call('ZSCORE', index, members[count]))
end

local function scan_slot(live, expiring, after)
  local count = scan_budget
  local found = { false, false, false }
  local function collect(member)
    if string.sub(member, 1, #prefix) == prefix then
      found[#found + 1] = member
    end
  end
  local members, cursor = scan_index(live, after, count)
  for _, member in ipairs(members) do
    collect(member)
  end
  if has_expiring then
    local entries, expiring_cursor = scan_index(expiring, after, count)
    for _, entry in ipairs(entries) do
      local deleted_at_ms, member = string.match(entry, '^(%d+) (.*)$')
      if tonumber(deleted_at_ms) > now + tombstone_ms then
        collect(member)
      end
    end
    cursor = cursor and expiring_cursor and math.min(cursor, expiring_cursor) or cursor or expiring_cursor
  end
  found[3] = cursor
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
  local found = scan_budget > 0 and total < find_max and scan_slot(live, expiring, after) or { false, false, after }
  found[1], found[2] = stripes[stripe][slot] or false, stripes[stripe]['last'] or false
  total = total + #found - 3
  replies[i] = found
end
return replies
