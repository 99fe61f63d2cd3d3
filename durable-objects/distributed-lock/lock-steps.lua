#!lua flags=allow-key-locking
-- Runs one step on each of several locks in a space (lock-node.ts). A lock's value is `<object>.<fence>.<random>`.
--
-- KEYS[1]    the highest fence of the space; it only rises and has no TTL
-- KEYS[2..]  the lock of each step
-- ARGV[1]    object
-- ARGV[2..]  per step: verb, fence, value, ttlMs
--
-- Returns the highest fence before this call, then two values per step. The first is 1 if the step is done, 0 if
--   someone else holds the lock, or -1 if the store is full. The second is the PTTL of someone else's lock, otherwise
--   -2. A full store can still extend and remove leases.
-- Retry: returns the same result. A late `take` or `keep` never replaces a higher fence or a value that another client
--   has set.

local prefix = ARGV[1] .. '.'
local found = redis.call('MGET', unpack(KEYS))
local highest = tonumber(found[1] or '0')
local raised = nil
-- Reply positions of the steps that only count once the store has recorded their fence.
local unknown = {}
local reply = { highest }
-- Each lock's value after the steps so far, and the locks to delete at the end.
local values, freed = {}, {}
for i = 2, #KEYS do
  values[KEYS[i]] = found[i]
end

local function isError(stored)
  return type(stored) == 'table' and stored.err
end

local function fenceOf(value)
  if not value or string.sub(value, 1, #prefix) ~= prefix then
    return nil
  end
  return tonumber(string.match(value, '^%d+', #prefix + 1) or '')
end

local function set(key, value, ttlMs)
  -- MGET does not find a key of another type, and NX does not replace it.
  local stored
  if values[key] or freed[key] then
    stored = redis.pcall('SET', key, value, 'PX', ttlMs)
  else
    stored = redis.pcall('SET', key, value, 'PX', ttlMs, 'NX')
  end
  if not stored then
    return 0
  end
  if isError(stored) then
    return -1
  end
  values[key], freed[key] = value, nil
  return 1
end

for i = 2, #KEYS do
  local key = KEYS[i]
  local at = 2 + (i - 2) * 4
  local verb = ARGV[at]
  local fence = tonumber(ARGV[at + 1])
  local value = ARGV[at + 2]
  local ttlMs = ARGV[at + 3]
  local present = values[key]
  local own = fenceOf(present)
  local done = 1
  local leftMs = -2
  if verb == 'take' or verb == 'keep' then
    if present == value then
      if verb == 'keep' then
        redis.call('PEXPIRE', key, ttlMs, 'GT')
      end
    elseif not present or (own and own < fence) then
      done = set(key, value, ttlMs)
    else
      done = 0
    end
    if done == 1 and fence > reply[1] then
      unknown[#unknown + 1] = #reply + 1
    end
    if done == 1 and fence > highest then
      highest = fence
      raised = ARGV[at + 1]
    end
  elseif verb == 'free' then
    if own and own <= fence then
      values[key], freed[key] = false, true
    end
  elseif not own and not freed[key] then
    if verb == 'drop' then
      redis.call('DEL', key)
      values[key] = false
    else
      leftMs = redis.call('PTTL', key)
      done = leftMs == -2 and 1 or 0
    end
  end
  if done == 0 and verb ~= 'look' then
    leftMs = redis.call('PTTL', key)
  end
  reply[#reply + 1] = done
  reply[#reply + 1] = leftMs
end

local gone = {}
for key in pairs(freed) do
  gone[#gone + 1] = key
end
if #gone > 0 then
  redis.call('DEL', unpack(gone))
end
if raised and isError(redis.pcall('SET', KEYS[1], raised)) then
  for _, at in ipairs(unknown) do
    reply[at] = -1
  end
end
return reply
