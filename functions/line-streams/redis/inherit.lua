#!lua flags=allow-key-locking
-- Fragment of put-group.lua: lets a group continue where others have stopped. Those stay as they are.
--
-- Needs from deliveries.lua: NO_NONCE, decode_delivery, encode_delivery, list_pending
-- Needs from scan.lua: list_groups
-- Needs from trim-floor.lua: is_before
-- Defines: read_progress, write_progress

-- Below Upstash's limit for a consumer's pending messages in one stream.
local INHERITED_MAX = 900

-- Reads what any of the groups has left to do in one partition: the earliest `position`, and the `pending` messages up
-- to it. If there are too many, the position moves back to the last that fits. Each group has a `name`, a `due_key`
-- and a `held_key`.
local function read_progress(stream_key, groups)
  local positions = {}
  local info = redis.pcall('XINFO', 'GROUPS', stream_key) -- an error if the stream has never had a group
  for _, group in ipairs(list_groups(info.err and {} or info)) do
    positions[group.name] = group['last-delivered-id']
  end
  local position
  local pending, by_id = {}, {}
  for _, group in ipairs(groups) do
    local ids = positions[group.name] and list_pending({ stream_key = stream_key }, group.name, INHERITED_MAX) or {}
    local last_id = ids[INHERITED_MAX] or positions[group.name] or '0-0'
    if not position or is_before(last_id, position) then
      position = last_id
    end
    local due_times = #ids > 0 and redis.call('ZMSCORE', group.due_key, unpack(ids))
    for n, record in ipairs(#ids > 0 and redis.call('HMGET', group.held_key, unpack(ids)) or {}) do
      local id = ids[n]
      local count = record and decode_delivery(id, record).count or 0
      if not by_id[id] then
        by_id[id] = { id = id, count = math.huge }
        pending[#pending + 1] = by_id[id]
      end
      if count < by_id[id].count then
        by_id[id].count, by_id[id].due_ms = count, due_times[n] or 0
      end
    end
  end
  table.sort(pending, function(one, other)
    return is_before(one.id, other.id)
  end)
  while #pending > INHERITED_MAX or #pending > 0 and is_before(position, pending[#pending].id) do
    pending[#pending] = nil
  end
  return { position = #pending == INHERITED_MAX and pending[#pending].id or position, pending = pending }
end

-- Gives that progress to a `group` at the start of the stream, and its messages to the consumer `heir`. The position
-- is written last, so that an interrupted call skips nothing. Returns how many messages the consumer holds.
local function write_progress(stream_key, group, heir, progress)
  local claim, by_id = {}, {}
  for n, message in ipairs(progress.pending) do
    claim[n], by_id[message.id] = message.id, message
  end
  claim[#claim + 1] = 'FORCE'
  claim[#claim + 1] = 'JUSTID'
  -- The reply omits the messages that the stream no longer has.
  local ids = #progress.pending > 0 and redis.call('XCLAIM', stream_key, group.name, heir, 0, unpack(claim)) or {}
  local dues, deliveries = {}, {}
  for n, id in ipairs(ids) do
    dues[2 * n - 1], dues[2 * n] = by_id[id].due_ms, id
    deliveries[2 * n - 1], deliveries[2 * n] = id, encode_delivery(NO_NONCE, by_id[id].count, heir)
  end
  if #ids > 0 then
    redis.call('ZADD', group.due_key, unpack(dues))
    redis.call('HSET', group.held_key, unpack(deliveries))
  end
  redis.call('XGROUP', 'SETID', stream_key, group.name, progress.position)
  return #ids
end
