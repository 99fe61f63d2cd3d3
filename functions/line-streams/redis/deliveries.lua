#!lua flags=allow-key-locking
-- Fragment: the stored forms of a message and of its latest delivery. keys.ts describes a partition's three keys.
--
-- Defines: NO_NONCE, decode_delivery, decode_message, encode_delivery, list_pending, remove_pending, set_due

-- Takes the place of the nonce when no receipt is valid.
local NO_NONCE = '-'

-- Decodes a stream entry. Only a redriven message names a group, and it is for that group alone. It also has the
-- id under which it first became a dead letter, unless a release before format 22 redrove it.
local function decode_message(entry)
  local id, fields = entry[1], entry[2]
  local _, payload, _, key, _, group_name, _, revision, _, first_id = unpack(fields)
  local message = { id = id, payload = payload, key = key, first_id = first_id }
  message.group_name, message.group_revision = group_name, revision
  return message
end

-- Decodes a record of `held`. `count` is how often the message has been delivered.
local function decode_delivery(id, record)
  local nonce, count, holder = string.match(record or '', '^(%S+) (%S+) (%S+)$')
  return nonce and { id = id, nonce = nonce, count = tonumber(count), holder = holder }
end

local function encode_delivery(nonce, count, holder)
  return string.format('%s %d ', nonce, count) .. holder
end

-- Returns the ids of the oldest unacknowledged messages. A fourth argument restricts them to one consumer.
local function list_pending(partition, group_name, limit, ...)
  local ids = {}
  for n, entry in ipairs(redis.call('XPENDING', partition.stream_key, group_name, '-', '+', limit, ...)) do
    ids[n] = entry[1]
  end
  return ids
end

local function set_due(partition, ids, due_ms)
  local dues = {}
  for _, id in ipairs(ids) do
    dues[#dues + 1] = due_ms
    dues[#dues + 1] = id
  end
  redis.call('ZADD', partition.due_key, unpack(dues))
end

-- Removes messages from the group's pending ones, along with their deliveries and stored errors.
local function remove_pending(partition, group_name, ids)
  local fields = {}
  for _, id in ipairs(ids) do
    fields[#fields + 1] = id
    fields[#fields + 1] = 'e ' .. id
  end
  redis.call('XACK', partition.stream_key, group_name, unpack(ids))
  redis.call('ZREM', partition.due_key, unpack(ids))
  redis.call('HDEL', partition.held_key, unpack(fields))
end
