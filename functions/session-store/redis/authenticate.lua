#!lua flags=no-writes,allow-key-locking
-- Fragment: decides whether a token gives access to a session. A `session` is its fields by name, see record.ts.
--
-- Defines: authenticate, is_expired, is_revoked, match_token, read_fields, read_hash

-- Returns a hash's fields by name, and as the flat list that Redis returned.
local function read_hash(key)
  local flat = redis.call('HGETALL', key)
  local fields = {}
  for i = 1, #flat, 2 do
    fields[flat[i]] = flat[i + 1]
  end
  return fields, flat
end

-- Returns these fields of a session, and those that every script needs.
local function read_fields(key, token_hash, other_names)
  local names = { 'm:token', 'm:until', 'm:epoch', 'm:public', 'm:replaces', 'p:' .. token_hash, unpack(other_names) }
  local fields = {}
  for i, value in ipairs(redis.call('HMGET', key, unpack(names))) do
    fields[names[i]] = value
  end
  return fields
end

-- A missing session counts as expired.
local function is_expired(session, now)
  return not session['m:token'] or tonumber(session['m:until']) <= now
end

-- Returns the token's kid: '' for the current token, and for an older one in its grace period the id of the secret from
-- which its successor is derived. Returns nil for any other token.
local function match_token(session, token_hash, now)
  if session['m:token'] == token_hash then
    return ''
  end
  local grace_until_ms, kid = string.match(session['p:' .. token_hash] or '', '^(%S+) (%S+)$')
  return grace_until_ms and tonumber(grace_until_ms) > now and kid or nil
end

-- Revoking a session removes its entry from the user's hash. Revoking all of them also raises the user's epoch.
local function is_revoked(session, user_epoch, user_entry)
  return not user_entry or tonumber(session['m:epoch']) < tonumber(user_epoch or 0)
end

-- Runs all three checks. Returns the token's kid and the session's entry in the user's hash, or nil to deny access.
local function authenticate(session, user_key, token_hash, now)
  local kid = not is_expired(session, now) and match_token(session, token_hash, now)
  if not kid then
    return nil
  end
  local user_epoch, user_entry = unpack(redis.call('HMGET', user_key, 'epoch', 's:' .. session['m:public']))
  if is_revoked(session, user_epoch, user_entry) then
    return nil
  end
  return kid, user_entry
end
