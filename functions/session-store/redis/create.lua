#!lua flags=allow-key-locking
-- Creates a session. It can take over the cart and the fields of another one, which then ends. store-session.lua is the second
-- half.
--
-- KEYS[1] operation  string: `<fingerprint> <nonce> <answer>`
-- KEYS[2] session    hash, see record.ts
-- KEYS[3] user       hash: `epoch` and `s:<public id>`, see list-script.ts
-- KEYS[4] the session to adopt, if any  KEYS[5] its user
-- ARGV[1] expires_at_ms  [2] answer_until_ms  [3] refusal_until_ms  [4] fingerprint  [5] nonce  [6] kid  [7] public id
--   [8] token hash  [9] user id  [10] device as JSON  [11] idle_ms  [12] absolute_ms  [13] sessions_max  [14] bytes_max
--   [15] fields_max  [16] token hash of the session to adopt, or ''
--   [17..] name, value of what else the session has, see record.ts: its fields, and facts that only some sessions have
-- Expiry: the operation at answer_until_ms (after a refusal at refusal_until_ms), the session at its idle limit, the user not
-- before the absolute limit of the session.
--
-- Returns { 'answer', nonce, text, replayed, { public id, ... } } with the sessions that it ended because there were too many,
-- and the text `created <kid> <public id> <created> <until> <absolute>`, with ` adopted` if it has adopted one; or `other_user`,
-- `too_large` or `too_many_fields`, which only an adoption can get.
-- Returns { 'mismatch' }, { 'session_ended' } or { 'expired', now } when it changed nothing.
--
-- A repeat finds the operation and gets the first answer. Another request with its key gets it only while the session is
-- open, and not if it was a refusal. Neither brings back a session that has ended.
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local known = redis.call('GET', KEYS[1])
if known then
  local mark, nonce, answer = string.match(known, '^(%S+) (%S+) (.*)$')
  if mark ~= ARGV[4] then return { 'mismatch' } end
  if nonce == ARGV[5] then return { 'answer', nonce, answer, 0, {} } end
  local public_id = string.match(answer, '^created %S+ (%S+)')
  local entry = public_id and redis.call('HGET', KEYS[3], 's:' .. public_id)
  local is_open = entry and tonumber(string.match(entry, '^%S+ %S+ (%S+) ')) > now
  if public_id and not is_open then return { 'session_ended' } end
  -- An adoption that was refused may succeed the next time.
  if public_id or answer == 'too_many_sessions' then return { 'answer', nonce, answer, 1, {} } end
end
if now > tonumber(ARGV[1]) then return { 'expired', now } end
local function remember(answer, until_ms)
  redis.call('SET', KEYS[1], ARGV[4] .. ' ' .. ARGV[5] .. ' ' .. answer, 'PXAT', until_ms)
  return { 'answer', ARGV[5], answer, 0, {} }
end

-- What the session has, by name. `adopted` is the entry that the adopted session has with its user.
local facts, adopted = {}, nil
if KEYS[4] then
  local flat, s = redis.call('HGETALL', KEYS[4]), {}
  for i = 1, #flat, 2 do s[flat[i]] = flat[i + 1] end
  local grace = string.match(s['p:' .. ARGV[16]] or '', '^%S+')
  local is_open = s['m:token'] and tonumber(s['m:until']) > now and (s['m:token'] == ARGV[16] or tonumber(grace or 0) > now)
  local user = is_open and redis.call('HMGET', KEYS[5], 'epoch', 's:' .. s['m:public'])
  if user and user[2] and tonumber(s['m:epoch']) >= tonumber(user[1] or 0) then
    if not s['m:guest'] and s['m:user'] ~= ARGV[9] then return remember('other_user', ARGV[3]) end
    adopted = 's:' .. s['m:public']
    for name, value in pairs(s) do
      if string.find(name, '^[cd]:') then facts[name] = value end
      -- The versions of the new session begin at 1.
      if string.find(name, '^o:') then facts[name] = string.format('%.0f', value - s['m:version']) end
    end
  end
end
for i = 17, #ARGV, 2 do facts[ARGV[i]] = ARGV[i + 1] end
