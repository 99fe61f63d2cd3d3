#!lua flags=no-writes,allow-key-locking
-- Reads a session, given its current token or an older one that is still in its grace period.
--
-- KEYS[1]  session (hash, see record.ts)
-- KEYS[2]  user (hash): `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1]  token hash
--
-- Returns { 'session', now, kid, { field, value, ... }, idle_ms if the session overrides it } or { 'no_session' }.
--   `kid` is '' for the current token. For an older token it identifies the secret from which the successor is derived.
-- Retry: safe, read-only.
--
-- Needs from clock.lua: now_ms

local session_key = KEYS[1]
local user_key = KEYS[2]
local token_hash = ARGV[1]

local now = now_ms()
local flat = redis.call('HGETALL', session_key)
local session = {}
for i = 1, #flat, 2 do
  session[flat[i]] = flat[i + 1]
end
local current_hash = session['m:token']
local grace_until_ms, kid = string.match(session['p:' .. token_hash] or '', '^(%S+) (%S+)$')
if not current_hash or tonumber(session['m:until']) <= now then
  return { 'no_session' }
end
if current_hash ~= token_hash and not (grace_until_ms and tonumber(grace_until_ms) > now) then
  return { 'no_session' }
end
local user_epoch, user_entry = unpack(redis.call('HMGET', user_key, 'epoch', 's:' .. session['m:public']))
if not user_entry or tonumber(session['m:epoch']) < tonumber(user_epoch or 0) then
  return { 'no_session' }
end
return { 'session', now, current_hash == token_hash and '' or kid, flat, session['m:idle'] }
