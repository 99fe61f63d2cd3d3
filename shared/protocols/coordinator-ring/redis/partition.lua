#!lua flags=allow-key-locking
-- Fragment: functions for the scripts of a partition. `partitionScript` prepends it to a script.
--
-- * guard(key, epoch, min_epoch) promises the epoch and returns nil and the partition, or returns a rejection:
--   { 'absent' } if it has promised nothing or less than min_epoch, or { 'stale', promised }. The partition's
--   `is_complete` says whether the leader has everything from before this epoch.
-- * record_of(key) reads a record without its value. The epoch is 0 if the record does not exist.
-- * digest(partition, old, epoch, counter) updates the digest for a record that gets a new ballot, or 0 for none.
-- * save(key, partition) stores the counter, the digest and the queued `partition.fields`. Call it before storing
--   records, so that no ballot is issued twice. Scripts of earlier releases leave no marks (marks.lua) and do not
--   update `marked_digest`, so its difference from the digest reveals their writes.
-- * enter(key, old, index, member) adds a new record to the index and removes its TTL. Call it first, because the index
--   may be full.
-- * keep(key, old, at, epoch, counter, at_ms) stores the record whose RECORD_ARGS arguments start at ARGV[at]: index
--   member, epoch, counter, version or '', value, type, ops, at_ms.
--
-- Defines: RECORD_ARGS, digest, enter, guard, is_newer, keep, now_ms, record_of, save, store

local RECORD_ARGS = 8

local function guard(key, epoch, min_epoch)
  local known =
    redis.call('HMGET', key, 'epoch', 'complete', 'counter', 'digest_1', 'digest_2', 'configuration', 'marked_digest')
  if not known[1] or tonumber(known[1]) < tonumber(min_epoch) then
    return { 'absent' }
  end
  local promised = tonumber(known[1])
  if epoch < promised then
    return { 'stale', promised }
  end
  if epoch > promised then
    redis.call('HSET', key, 'epoch', epoch)
  end
  return nil,
    {
      is_complete = known[2] and tonumber(known[2]) == epoch,
      counter = tonumber(known[3] or 0),
      digests = { tonumber(known[4] or 0), tonumber(known[5] or 0) },
      configuration = known[6],
      unmarked = tonumber(known[4] or 0) - tonumber(known[7] or 0),
      fields = {},
    }
end

local function now_ms()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

local function record_of(key)
  local own = redis.call('HMGET', key, 'epoch', 'counter', 'version', 'ops')
  return { epoch = tonumber(own[1] or 0), counter = tonumber(own[2] or 0), version = own[3], ops = own[4] }
end

-- A pseudo-random number below 2^26 for each ballot (`digest.ts`).
local function mark(epoch, counter, salt)
  if epoch == 0 then
    return 0
  end
  local x = ((epoch % 67108859) * 48271 + (counter % 67108859) * salt) % 67108859
  for _ = 1, 3 do
    x = (x * x + salt) % 67108859
  end
  return x
end

local function digest(partition, old, epoch, counter)
  for i, salt in ipairs({ 69621, 16807 }) do
    partition.digests[i] = partition.digests[i] + mark(epoch, counter, salt) - mark(old.epoch, old.counter, salt)
  end
end

local function save(key, partition)
  local function whole(number)
    return string.format('%.0f', number)
  end
  redis.call(
    'HSET',
    key,
    'counter',
    whole(partition.counter),
    'digest_1',
    whole(partition.digests[1]),
    'digest_2',
    whole(partition.digests[2]),
    'marked_digest',
    whole(partition.digests[1] - partition.unmarked),
    unpack(partition.fields)
  )
end

local function is_newer(epoch, counter, than)
  return epoch > than.epoch or (epoch == than.epoch and counter > than.counter)
end

local function enter(key, old, index, member)
  if old.epoch > 0 then
    return
  end
  redis.call('ZADD', index, 0, member)
  if old.ops then
    redis.call('PERSIST', key)
  end
end

local function store(key, old, fields, version, value, content_type)
  if version ~= '' then
    redis.call('HSET', key, 'version', version, 'value', value, 'type', content_type, unpack(fields))
    return
  end
  if old.version then
    redis.call('HDEL', key, 'version', 'value', 'type')
  end
  redis.call('HSET', key, unpack(fields))
end

local function keep(key, old, at, epoch, counter, at_ms)
  local fields = { 'epoch', epoch, 'counter', counter, 'ops', ARGV[at + 6], 'at', at_ms }
  store(key, old, fields, ARGV[at + 3], ARGV[at + 4], ARGV[at + 5])
end
