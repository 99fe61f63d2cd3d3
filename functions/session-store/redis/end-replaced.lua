#!lua flags=allow-key-locking
-- Completes a sign-in by ending the session that it has replaced. If that session was adopted, and its cart has changed
-- since, the new session's cart gets the same changes.
--
-- KEYS[1]  session (hash, see record.ts): the new one, which may have ended
-- KEYS[2]  the replaced session
-- KEYS[3]  that session's user (hash), see list-script.ts. Its TTL does not change
-- ARGV[1]  public id of the replaced session
-- ARGV[2]  quantity_max
--
-- Returns the replaced session's own `m:replaces`, or ''.
-- Retry: changes nothing more. A late copy is harmless too, so the call has no deadline.
--
-- Needs from authenticate.lua: read_hash

local session_key = KEYS[1]
local old_session_key = KEYS[2]
local old_user_key = KEYS[3]
local old_id = ARGV[1]
local quantity_max = tonumber(ARGV[2])

-- Returns by how much each item of the old cart differs from the cart that was adopted.
local function cart_changes(old_session, adopted_cart)
  local changes = {}
  for sku, quantity in string.gmatch(adopted_cart, ' ([^=]+)=(%d+)') do
    changes[sku] = -tonumber(quantity)
  end
  for name, quantity in pairs(old_session) do
    local sku = string.match(name, '^c:(.*)')
    if sku then
      changes[sku] = (changes[sku] or 0) + tonumber(quantity)
    end
  end
  return changes
end

-- pcall: the old session must end even if Redis is full.
local function change_item(session, sku, change)
  local old = session['c:' .. sku]
  local quantity = math.min((old or 0) + change, quantity_max)
  local new = quantity > 0 and string.format('%.0f', quantity)
  local version = string.format('%.0f', session['m:version'] + 1)
  local bytes = session['m:bytes'] + (new and #sku + #new or 0) - (old and #sku + #old or 0)
  local skus = session['m:skus'] + (new and 1 or 0) - (old and 1 or 0)
  local write = { 'm:version', version, 'm:bytes', bytes, 'm:skus', skus }
  if new then
    write = { 'c:' .. sku, new, 'o:' .. sku, session['o:' .. sku] or version, unpack(write) }
  end
  if type(redis.pcall('HSET', session_key, unpack(write))) == 'table' then
    return
  end
  if not new then
    redis.call('HDEL', session_key, 'c:' .. sku, 'o:' .. sku)
  end
  session['m:version'] = version
  session['m:bytes'] = bytes
  session['m:skus'] = skus
end

local old_session = read_hash(old_session_key)
local session = old_session['m:token'] and read_hash(session_key) or {}
if session['m:adopted'] then
  for sku, change in pairs(cart_changes(old_session, session['m:adopted'])) do
    if change ~= 0 then
      change_item(session, sku, change)
    end
  end
end
redis.call('DEL', old_session_key)
redis.call('HDEL', old_user_key, 's:' .. old_id, 'r:' .. old_id)
redis.call('HDEL', session_key, 'm:replaces', 'm:adopted')
return old_session['m:replaces'] or ''
