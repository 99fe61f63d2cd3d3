#!lua flags=no-writes,allow-key-locking
-- Counts the open sessions of several users.
--
-- KEYS[i] user  hash: `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { how many, when one was last seen, public id of the one that ends last } of each user who has any.
--
-- Writes nothing.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local reply = {}
for _, key in ipairs(KEYS) do
  local user, count, last_seen, last_end, public_id = redis.call('HGETALL', key), 0, 0, 0, nil
  for i = 1, #user, 2 do
    local seen, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
    if seen and tonumber(until_ms) > now then
      count, last_seen = count + 1, math.max(last_seen, tonumber(seen))
      if tonumber(until_ms) > last_end then last_end, public_id = tonumber(until_ms), string.sub(user[i], 3) end
    end
  end
  if public_id then reply[#reply + 1] = { count, last_seen, public_id } end
end
return reply
