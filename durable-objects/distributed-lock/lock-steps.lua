#!lua flags=allow-key-locking
-- Runs one step for each of some locks of a space (`lock-node.ts`). The value of a lock is <object>.<fence>.<random>.
-- KEYS  the highest fence of the space, which only rises and has no TTL; then the lock of each step
-- ARGV  object, then for each step: verb, fence, value, ttlMs
-- Returns the highest fence before this call; then for each step 1 if it is done, 0 if the lock is another's, or -1 if the
-- store has no room for it, and the PTTL of another's lock, else -2. Without room, leases can still be extended and removed.
-- A repeat returns the same. A late take or keep never replaces a higher fence, or a value that another client has set.
local prefix = ARGV[1] .. '.'
local found = redis.call('MGET', unpack(KEYS))
local highest = tonumber(found[1] or '0')
local raised = nil
-- Where the answers are of steps that count only if the store knows their fence.
local unknown = {}
local reply = {highest}
-- What each lock is after the steps so far, and which of them are deleted at the end.
local values, freed = {}, {}
for i = 2, #KEYS do values[KEYS[i]] = found[i] end

local function isError(stored)
  return type(stored) == 'table' and stored.err
end

local function fenceOf(value)
  if not value or string.sub(value, 1, #prefix) ~= prefix then return nil end
  return tonumber(string.match(value, '^%d+', #prefix + 1) or '')
end

local function set(key, value, ttlMs)
  -- MGET does not find a key of another type, and NX does not replace it.
  local stored
  if values[key] or freed[key] then stored = redis.pcall('SET', key, value, 'PX', ttlMs)
  else stored = redis.pcall('SET', key, value, 'PX', ttlMs, 'NX') end
  if not stored then return 0 end
  if isError(stored) then return -1 end
  values[key], freed[key] = value, nil
  return 1
end

for i = 2, #KEYS do
  local key, at = KEYS[i], 2 + (i - 2) * 4
  local verb, fence, value, ttlMs = ARGV[at], tonumber(ARGV[at + 1]), ARGV[at + 2], ARGV[at + 3]
  local present = values[key]
  local own = fenceOf(present)
  local done, leftMs = 1, -2
  if verb == 'take' or verb == 'keep' then
    if present == value then
      if verb == 'keep' then redis.call('PEXPIRE', key, ttlMs, 'GT') end
    elseif not present or (own and own < fence) then
      done = set(key, value, ttlMs)
    else
      done = 0
    end
    if done == 1 and fence > reply[1] then unknown[#unknown + 1] = #reply + 1 end
    if done == 1 and fence > highest then
      highest = fence
      raised = ARGV[at + 1]
    end
  elseif verb == 'free' then
    if own and own <= fence then values[key], freed[key] = false, true end
  elseif not own and not freed[key] then
    if verb == 'drop' then
      redis.call('DEL', key)
      values[key] = false
    else
      leftMs = redis.call('PTTL', key)
      done = leftMs == -2 and 1 or 0
    end
  end
  if done == 0 and verb ~= 'look' then leftMs = redis.call('PTTL', key) end
  reply[#reply + 1] = done
  reply[#reply + 1] = leftMs
end

local gone = {}
for key in pairs(freed) do gone[#gone + 1] = key end
if #gone > 0 then redis.call('DEL', unpack(gone)) end
if raised and isError(redis.pcall('SET', KEYS[1], raised)) then
  for _, at in ipairs(unknown) do reply[at] = -1 end
end
return reply
