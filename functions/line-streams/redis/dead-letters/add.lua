#!lua flags=allow-key-locking
-- Fragment: stores a message as a dead letter. The caller then removes it from the pending messages.
--
-- `keys` has the fields stream, held, dead and letters (see keys.ts). `message` has the fields id, partition,
-- deliveries and holder, and optionally last_error and is_permanent. Without last_error, the one stored in `held` is
-- used. A letter is [deliveries, died_at_ms, holder, key, payload, last error or '', 1 if permanent]. Earlier releases
-- wrote only the first five.
--
-- add_letter returns false if the group or the store has no room for the letter, and otherwise lists it in new_letters.
--
-- Defines: add_letter, new_letters

local new_letters = {}

local function add_letter(keys, message, letters_max, at_ms)
  if redis.call('HLEN', keys.letters) >= letters_max then
    return false
  end
  local entry = redis.call('XRANGE', keys.stream, message.id, message.id)[1]
  if not entry then -- it was deleted from the stream manually
    return true
  end
  local name = message.id .. '-' .. message.partition
  local last_error = message.last_error or redis.call('HGET', keys.held, 'e ' .. message.id) or ''
  local permanent = message.is_permanent and 1 or 0
  local letter = { message.deliveries, at_ms, message.holder, entry[2][4], entry[2][2], last_error, permanent }
  if type(redis.pcall('HSET', keys.letters, name, cjson.encode(letter))) ~= 'number' then
    return false
  end
  redis.call('ZADD', keys.dead, string.match(message.id, '^%d+'), name)
  new_letters[#new_letters + 1] = name
  return true
end
