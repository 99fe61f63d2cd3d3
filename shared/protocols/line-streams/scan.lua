#!lua flags=allow-key-locking
-- Fragment: counts a stream's entries. Redis cannot list ids without their payloads, and loading those into Lua blocks
-- it for milliseconds per megabyte. So all scans of a script read in pages, within its budget.
--
-- Needs from budget.lua: count_affordable, has_budget, spend_on_read
-- Defines: count_unread, list_groups, scan

local FIRST_PAGE_SIZE = 16
local PAGE_SIZE_MAX = 64
local UNREAD_COUNT_MAX = 1000

-- Reads up to `limit` entries between two bounds of XRANGE. The first `required` are read whatever the budget. Returns
-- their `count`, the `first` entry, the `last_id`, and `is_cut_short` if the budget ended the scan.
local function scan(stream, from, to, limit, required)
  local found = { count = 0 }
  local page_size = math.max(required, has_budget() and FIRST_PAGE_SIZE or 0)
  while page_size > 0 do
    local start = found.last_id and '(' .. found.last_id or from
    local page = redis.call('XRANGE', stream, start, to, 'COUNT', math.min(page_size, limit - found.count))
    local largest_bytes = 0
    for _, entry in ipairs(page) do
      local payload = entry[2][2]
      spend_on_read(payload)
      largest_bytes = math.max(largest_bytes, #payload)
      found.first = found.first or entry
      found.last_id = entry[1]
    end
    found.count = found.count + #page
    if #page < page_size or found.count == limit then
      return found
    end
    page_size = math.min(PAGE_SIZE_MAX, count_affordable(largest_bytes))
  end
  found.is_cut_short = true
  return found
end

-- Decodes a reply of XINFO GROUPS.
local function list_groups(reply)
  local groups = {}
  for n, info in ipairs(reply) do
    groups[n] = {}
    for i = 1, #info, 2 do
      groups[n][info[i]] = info[i + 1]
    end
  end
  return groups
end

-- Returns how many entries a group has not read, and whether there may be more. Redis has no `lag` for a group that
-- started in the middle of the stream. Otherwise, its `lag` can include for good the entries that produce-append.lua
-- has undone, so it is used only for a backlog that does not end within a page.
--
-- `counted` is the group's sum over earlier streams. While that is 0, at least one entry is read, so that a group with
-- a backlog never looks drained, and a drained one never has a backlog.
local function count_unread(stream, group, counted)
  if group.lag == 0 then
    return 0, false
  end
  local limit = group.lag and FIRST_PAGE_SIZE or UNREAD_COUNT_MAX
  local found = scan(stream, '(' .. group['last-delivered-id'], '+', limit, counted == 0 and 1 or 0)
  local has_more = found.is_cut_short or found.count == limit
  if has_more and group.lag then
    return math.max(group.lag, found.count), false
  end
  return found.count, has_more
end
