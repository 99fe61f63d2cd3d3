#!lua flags=allow-key-locking
-- Fragment of put-group.lua: lets a new group continue where another has stopped. That group stays as it is.
--
-- Needs from deliveries.lua: NO_NONCE, decode_delivery, encode_delivery, list_pending
-- Needs from scan.lua: list_groups
-- Defines: inherit

-- Below Upstash's limit for a consumer's pending messages in one stream.
local INHERITED_MAX = 900

-- Copies the position and the pending messages of one partition. `old` and `new` each have a group's `name`, and its
-- `stream_key`, `due_key` and `held_key`. If there are too many, the new group reads all behind the copied ones.
-- Returns how many it has copied. They go to the consumer `new.heir`.
local function inherit(old, new)
  local ids = list_pending(old, old.name, INHERITED_MAX)
  for _, group in ipairs(list_groups(redis.call('XINFO', 'GROUPS', old.stream_key))) do
    if group.name == old.name then
      redis.call('XGROUP', 'SETID', new.stream_key, new.name, ids[INHERITED_MAX] or group['last-delivered-id'])
    end
  end
  if #ids == 0 then
    return 0
  end
  local due_times = redis.call('ZMSCORE', old.due_key, unpack(ids))
  local claim, dues, deliveries = {}, {}, {}
  for n, record in ipairs(redis.call('HMGET', old.held_key, unpack(ids))) do
    local delivery = decode_delivery(ids[n], record)
    claim[n] = ids[n]
    dues[2 * n - 1], dues[2 * n] = due_times[n] or 0, ids[n]
    deliveries[2 * n - 1] = ids[n]
    deliveries[2 * n] = encode_delivery(NO_NONCE, delivery and delivery.count or 0, new.heir)
  end
  claim[#ids + 1], claim[#ids + 2] = 'FORCE', 'JUSTID'
  redis.call('XCLAIM', new.stream_key, new.name, new.heir, 0, unpack(claim))
  redis.call('ZADD', new.due_key, unpack(dues))
  redis.call('HSET', new.held_key, unpack(deliveries))
  return #ids
end
