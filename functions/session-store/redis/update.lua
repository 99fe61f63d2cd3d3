#!lua flags=allow-key-locking
-- Changes fields and cart of a session, all or nothing. Past half of the idle limit it also records the use, and after a day at
-- the latest. apply-changes.lua is the second half.
--
-- KEYS[1] operation  string: `<fingerprint> <nonce> <answer>`
-- KEYS[2] session    hash, see record.ts
-- KEYS[3] user       hash: `epoch` and `s:<public id>`, see list-script.ts
-- ARGV[1] token hash  [2] expires_at_ms  [3] answer_until_ms  [4] refusal_until_ms  [5] fingerprint  [6] nonce
--   [7] version that the session must have, or ''  [8] idle_ms, for a session without its own  [9] bytes_max  [10] fields_max
--   [11] skus_max  [12] quantity_max  [13] 'cart' if the answer must hold the cart, or ''
--   then for each change: set | unset | add, name, value
-- Expiry: the operation at answer_until_ms (after a refusal at refusal_until_ms; without changes there is none); the session
-- moves with its idle limit, never beyond its absolute one.
--
-- Returns { 'answer', text, replayed, kid, life_ms } with the text `done <version> <sku>=<quantity>=<added in> ...`,
-- `version <version> <asked>`, `too_large`, `too_many_fields`, `cart_full` or `quantity_range`. `kid` as in read.lua; life_ms,
-- from the beginning to the absolute limit, comes only with a kid.
-- Returns { 'no_session' }, { 'mismatch' } or { 'expired', now } when it changed nothing.
--
-- A repeat finds the operation and gets the first answer; another request with its key gets it only while the session is
-- open, and not if the first one was refused for another version than this one asks for.
local first = 14
local known = #ARGV >= first and redis.call('GET', KEYS[1])
local mark, nonce, answer = string.match(known or '', '^(%S+) (%S+) (.*)$')
if known and nonce == ARGV[6] then return { 'answer', answer, 0, '' } end

-- What the session has, by name: all of it with 'cart', else these and what is to be changed.
local s, names = {}, { 'm:token', 'm:until', 'm:epoch', 'p:' .. ARGV[1], 'm:version', 'm:bytes', 'm:fields', 'm:skus',
  'm:absolute', 'm:public', 'm:created', 'm:idle' }
for i = first, #ARGV, 3 do names[#names + 1] = ARGV[i + 1] end
if ARGV[13] == 'cart' then
  local flat = redis.call('HGETALL', KEYS[2])
  for i = 1, #flat, 2 do s[flat[i]] = flat[i + 1] end
else
  for i, value in ipairs(redis.call('HMGET', KEYS[2], unpack(names))) do s[names[i]] = value end
end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local token, grace, kid = s['m:token'], string.match(s['p:' .. ARGV[1]] or '', '^(%S+) (%S+)$')
if not token or tonumber(s['m:until']) <= now then return { 'no_session' } end
if token ~= ARGV[1] and not (grace and tonumber(grace) > now) then return { 'no_session' } end
local user = redis.call('HMGET', KEYS[3], 'epoch', 's:' .. s['m:public'])
if not user[2] or tonumber(s['m:epoch']) < tonumber(user[1] or 0) then return { 'no_session' } end

local life_ms = token ~= ARGV[1] and s['m:absolute'] - s['m:created'] or nil
kid = token == ARGV[1] and '' or kid
if known and mark ~= ARGV[5] then return { 'mismatch' } end
local asked = string.match(answer or '', '^version %S+ (%S+)$')
if known and (not asked or asked == ARGV[7]) then return { 'answer', answer, 1, kid, life_ms } end
if now > tonumber(ARGV[2]) then return { 'expired', now } end
local function finish(text, until_ms)
  if #ARGV >= first then redis.call('SET', KEYS[1], ARGV[5] .. ' ' .. ARGV[6] .. ' ' .. text, 'PXAT', until_ms) end
  return { 'answer', text, 0, kid, life_ms }
end
if ARGV[7] ~= '' and ARGV[7] ~= s['m:version'] then return finish('version ' .. s['m:version'] .. ' ' .. ARGV[7], ARGV[4]) end
