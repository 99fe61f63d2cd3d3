#!lua flags=allow-key-locking
-- Fragment: stores a message as a dead letter. The caller then removes it from the pending messages.
--
-- `call` has the fields dead_key, letters_key, letters_max and now, and optionally error_text and is_permanent. Without
-- error_text, the error stored in `held` is used. A letter is [deliveries, died_at_ms, holder, key, payload, last error
-- or '', 1 if permanent]. That of a redriven message also has [its id, redriven_at_ms]. A stored letter may have only
-- the first five.
--
-- A letter is stored under its message's id, and sorted by the time of its entry. One that fails again after a redrive
-- therefore goes to the back, and cannot keep the others from being redriven. Before format 23, a redriven message's
-- letter was stored under the id of its entry, and had no redriven_at_ms.
--
-- add_letter returns false if the group or the store has no room for the letter, and otherwise appends { message id,
-- entry id } to call.new_letters.
--
-- Needs from budget.lua: spend_on_copy
-- Needs from deliveries.lua: decode_message
-- Defines: add_letter

local function add_letter(call, partition, delivery)
  local id = delivery.id
  if redis.call('HLEN', call.letters_key) >= call.letters_max then
    return false
  end
  local entry = redis.call('XRANGE', partition.stream_key, id, id)[1]
  if not entry then -- it was deleted from the stream manually
    return true
  end
  local message = decode_message(entry)
  spend_on_copy(message.payload)
  local partition_number = string.match(partition.stream_key, ':(%d+)$')
  local entry_id = id .. '-' .. partition_number
  local name = message.first_id or entry_id
  local appended_ms = string.match(id, '^%d+')
  local last_error = call.error_text or redis.call('HGET', partition.held_key, 'e ' .. id) or ''
  local permanent = call.is_permanent and 1 or 0
  local letter = { delivery.count, call.now, delivery.holder, message.key, message.payload, last_error, permanent }
  if message.first_id then
    letter[8] = message.first_id
    letter[9] = appended_ms
  end
  if type(redis.pcall('HSET', call.letters_key, name, cjson.encode(letter))) ~= 'number' then
    return false
  end
  redis.call('ZADD', call.dead_key, appended_ms, name)
  table.insert(call.new_letters, { name, entry_id })
  return true
end
