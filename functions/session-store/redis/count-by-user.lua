#!lua flags=no-writes,allow-key-locking
-- Counts the active sessions of several users.
--
-- KEYS[1..]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { count, last seen, public id of the session that expires last } for each user who has any.
-- Retry: safe, read-only.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local reply = {}
for _, key in ipairs(KEYS) do
  local user = redis.call('HGETALL', key)
  local count = 0
  local last_seen = 0
  local last_end = 0
  local public_id = nil
  for i = 1, #user, 2 do
    local seen, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
    if seen and tonumber(until_ms) > now then
      count, last_seen = count + 1, math.max(last_seen, tonumber(seen))
      if tonumber(until_ms) > last_end then
        last_end, public_id = tonumber(until_ms), string.sub(user[i], 3)
      end
    end
  end
  if public_id then
    reply[#reply + 1] = { count, last_seen, public_id }
  end
end
return reply
