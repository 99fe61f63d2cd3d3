#!lua flags=allow-key-locking
-- Gives records a ballot of this epoch on the leader. It takes the newer one of its own record and the given one, or always
-- its own if it knows everything from before the epoch. Runs after `partition.lua`.
-- KEYS partition, index, record…
-- ARGV [1] expires_at_ms  [2] epoch  [3…] RECORD_ARGS for each record
-- Returns { 'settled' } | { 'expired', now } | a refusal. A record with such a ballot is not changed, so a repeat changes nothing.
local this = tonumber(ARGV[2])
local refusal, partition = guard(KEYS[1], this)
if refusal then return refusal end
local now = now_ms()
if now > tonumber(ARGV[1]) then return { 'expired', now } end
for i = 3, #KEYS do
  local at = 3 + (i - 3) * RECORD_ARGS
  local old = record_of(KEYS[i])
  if old.epoch ~= this then
    enter(KEYS[i], old, KEYS[2], ARGV[at])
    local counter = partition.counter + 1
    partition.counter = counter
    digest(partition, old, this, counter)
    save(KEYS[1], partition)
    if not partition.is_complete and is_newer(tonumber(ARGV[at + 1]), tonumber(ARGV[at + 2]), old) then
      keep(KEYS[i], old, at, this, counter, now)
    else redis.call('HSET', KEYS[i], 'epoch', this, 'counter', counter, 'at', now) end
  end
end
return { 'settled' }
