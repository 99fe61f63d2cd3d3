#!lua flags=no-writes,allow-key-locking
-- Counts the active sessions of several users.
--
-- KEYS[1..]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
--
-- Returns { count, last seen, public id of the session that expires last } for each user who has any.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms

local now = now_ms()
local reply = {}
for _, key in ipairs(KEYS) do
  local user = redis.call('HGETALL', key)
  local count = 0
  local last_seen_ms = 0
  local last_expiry_ms = 0
  local public_id = nil
  for i = 1, #user, 2 do
    local seen_ms, until_ms = string.match(user[i + 1], '^%S+ (%S+) (%S+) ')
    if seen_ms and tonumber(until_ms) > now then
      count, last_seen_ms = count + 1, math.max(last_seen_ms, tonumber(seen_ms))
      if tonumber(until_ms) > last_expiry_ms then
        last_expiry_ms, public_id = tonumber(until_ms), string.sub(user[i], 3)
      end
    end
  end
  if public_id then
    reply[#reply + 1] = { count, last_seen_ms, public_id }
  end
end
return reply
