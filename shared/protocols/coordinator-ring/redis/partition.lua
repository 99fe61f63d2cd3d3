#!lua flags=allow-key-locking
-- Fragment: functions for the scripts of a partition. `partitionScript` prepends it to a script.
--
-- * guard(key, epoch, min_epoch) promises the epoch and returns nil and the partition, or returns a rejection:
--   { 'absent' } if it has promised nothing or less than min_epoch, or { 'stale', promised }. The partition's
--   `is_complete` says whether the leader has recovered all writes of earlier epochs.
-- * read_record(key) reads a record without its value. The epoch is 0 if the record does not exist.
-- * update_digest(partition, old, epoch, counter) updates the digest for a record that gets a new ballot, or 0 for
--   none.
-- * save_partition(key, partition) stores the counter, the digest and the queued `partition.fields`. Call it before
--   storing records, so that no ballot is issued twice. Records that were stored without marks (marks.lua) are not in
--   `marked_digest`, so its difference from the digest reveals them.
-- * index_record(key, old, index, member) adds a new record to the index and removes its TTL. Call it first, because
--   the index may be full.
-- * store_from_args(key, old, at, fields) stores `fields` and the rest of the record whose RECORD_ARGS arguments start
--   at ARGV[at]: index member, epoch, counter, version or '', value, type, ops, at_ms, lineage.
--
-- Defines: RECORD_ARGS, guard, index_record, read_record, save_partition, store_from_args, store_record, update_digest

local RECORD_ARGS = 9

local function guard(key, epoch, min_epoch)
  local state =
    redis.call('HMGET', key, 'epoch', 'complete', 'counter', 'digest_1', 'digest_2', 'configuration', 'marked_digest')
  local promised_epoch, complete_epoch, counter, digest_1, digest_2, configuration, marked_digest = unpack(state)
  if not promised_epoch or tonumber(promised_epoch) < tonumber(min_epoch) then
    return { 'absent' }
  end
  local promised = tonumber(promised_epoch)
  if epoch < promised then
    return { 'stale', promised }
  end
  if epoch > promised then
    redis.call('HSET', key, 'epoch', epoch)
  end
  return nil,
    {
      is_complete = complete_epoch and tonumber(complete_epoch) == epoch,
      counter = tonumber(counter or 0),
      digests = { tonumber(digest_1 or 0), tonumber(digest_2 or 0) },
      configuration = configuration,
      unmarked = tonumber(digest_1 or 0) - tonumber(marked_digest or 0),
      fields = {},
    }
end

local function read_record(key)
  local epoch, counter, version, ops, lineage =
    unpack(redis.call('HMGET', key, 'epoch', 'counter', 'version', 'ops', 'lineage'))
  return {
    epoch = tonumber(epoch or 0),
    counter = tonumber(counter or 0),
    version = version,
    ops = ops,
    lineage = lineage,
  }
end

-- A pseudo-random number below 2^26 for each ballot. Each ballot is used once in a partition, so the set of ballots
-- identifies the records of a node. Its digest consists of two sums of these numbers, because a sum is easy to update
-- when a record changes (Bellare and Micciancio, "A new paradigm for collision-free hashing", 1997). Two different sets
-- have the same digest about once in 2^50 cases, or once in 2^26 if they differ in a single record that was replaced
-- hours later in the same epoch. No client can choose ballots.
local function ballot_hash(epoch, counter, salt)
  if epoch == 0 then
    return 0
  end
  local x = ((epoch % 67108859) * 48271 + (counter % 67108859) * salt) % 67108859
  for _ = 1, 3 do
    x = (x * x + salt) % 67108859
  end
  return x
end

local function update_digest(partition, old, epoch, counter)
  for i, salt in ipairs({ 69621, 16807 }) do
    partition.digests[i] = partition.digests[i]
      + ballot_hash(epoch, counter, salt)
      - ballot_hash(old.epoch, old.counter, salt)
  end
end

local function save_partition(key, partition)
  local function format_integer(number)
    return string.format('%.0f', number)
  end
  redis.call(
    'HSET',
    key,
    'counter',
    format_integer(partition.counter),
    'digest_1',
    format_integer(partition.digests[1]),
    'digest_2',
    format_integer(partition.digests[2]),
    'marked_digest',
    format_integer(partition.digests[1] - partition.unmarked),
    unpack(partition.fields)
  )
end

local function index_record(key, old, index, member)
  if old.epoch > 0 then
    return
  end
  redis.call('ZADD', index, 0, member)
  if old.ops then
    redis.call('PERSIST', key)
  end
end

local function store_record(key, old, fields, version, value, content_type)
  if version ~= '' then
    redis.call('HSET', key, 'version', version, 'value', value, 'type', content_type, unpack(fields))
    return
  end
  if old.version then
    redis.call('HDEL', key, 'version', 'value', 'type')
  end
  redis.call('HSET', key, unpack(fields))
end

local function store_from_args(key, old, at, fields)
  store_record(key, old, { 'ops', ARGV[at + 6], unpack(fields) }, ARGV[at + 3], ARGV[at + 4], ARGV[at + 5])
end
