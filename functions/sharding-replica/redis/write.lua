#!lua flags=allow-key-locking
-- Writes records of slots that this shard owns. write-conditions.lua decides whether each write applies.
--
-- KEYS[1..]   per write: stripe, record, live, dead, guarded, expiring; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1..7]  see write-conditions.lua
-- ARGV[8]     tombstone_ms: how long a tombstone is retained
-- ARGV[9]     guarded_ms: how long a tombstone with fencing tokens is retained
-- ARGV[10..]  per write: slot, member, type, value, ttl_ms, since. An empty type deletes; an empty ttl_ms means no
--   expiry. A mark with a lower epoch than `since` shows that this database has been replaced
--
-- Returns per write { 'moved', mark } if the shard does not own the slot, otherwise
--   { epoch, sequence, reply of the write or of `evaluate_write` }.
-- Retry: returns the original result.
--
-- A record is a hash with `c` (last change) and `o` (recent writes), and while the key exists `v` (version), `t` (type)
-- and `b` (value in base64). An expiring record has `x` instead of `v` (expiring.lua). Once it has expired the key does
-- not exist, although the record is still there.
--
-- TTLs: a tombstone and the slot's tombstone index live for tombstone_ms after the last deletion, or for guarded_ms if
-- the record has fencing tokens. An expiring record is retained for the same time after it expires.
--
-- Each index is updated before its record because the index may be full. In that case the write has changed nothing
-- else.
--
-- Needs from tuples.lua: tuples
-- Needs from write-conditions.lua: append_operation, evaluate_write, now
-- Needs from expiring.lua: SEQUENCES_PER_MS, clear_stale_expiry, deletion_time, format_expiry, index_entry,
--   index_expiring, parse_expiry, stripe_time, sweep_expiring

local tombstone_ms = ARGV[8]
local guarded_ms = ARGV[9]

-- Index entries of records that are gone are harmless, so only about one call in 16 cleans them up.
local should_sweep = now % 16 == 0

local function decode_writes()
  local writes = {}
  local next_keys = tuples(6, KEYS)
  for slot, member, content_type, value, ttl_ms, since in tuples(6, ARGV, 10) do
    local stripe_key, record_key, live_key, dead_key, guarded_key, expiring_key = next_keys()
    writes[#writes + 1] = {
      stripe_key = stripe_key,
      record_key = record_key,
      live_key = live_key,
      dead_key = dead_key,
      guarded_key = guarded_key,
      expiring_key = expiring_key,
      slot = slot,
      member = member,
      is_deletion = content_type == '',
      type = content_type,
      value = value,
      ttl_ms = ttl_ms ~= '' and tonumber(ttl_ms),
      epoch_min = tonumber(since),
    }
  end
  return writes
end

-- `version` is false if the key does not exist at `time`. `is_permanent` means that the record has a value without
-- expiry. A record with an expiring value has expires_at_ms and an expiry_entry, even after that time.
local function read_record(write, time)
  local last_change, version, ops, expiry = unpack(redis.call('HMGET', write.record_key, 'c', 'v', 'o', 'x'))
  local record = { version = version, ops = ops, is_permanent = version ~= false }
  local expires_at_ms, expiring_version = parse_expiry(last_change, expiry)
  if expires_at_ms then
    record.version = expires_at_ms > time and expiring_version
    record.expires_at_ms = expires_at_ms
    record.expiry_entry = index_entry(write.member, expires_at_ms, ops, tombstone_ms, guarded_ms)
  elseif expiry then
    clear_stale_expiry(write.record_key, write.expiring_key, write.member, expiry, tombstone_ms, guarded_ms)
  end
  return record
end

-- Takes the stripe's next sequence number, which never falls behind the clock (sequence.ts).
local function next_change(write, epoch, last_sequence)
  local sequence = string.format('%.0f', math.max(tonumber(last_sequence or 0) + 1, now * SEQUENCES_PER_MS))
  redis.call('HSET', write.stripe_key, 'last', sequence)
  return { sequence = sequence, id = epoch .. '.' .. sequence .. '.' .. write.slot }
end

local function remove_from_index(write, record)
  if record.expiry_entry then
    redis.call('ZREM', write.expiring_key, record.expiry_entry)
  elseif record.is_permanent then
    redis.call('ZREM', write.live_key, write.member)
  end
end

local function store_tombstone(write, record, change, ops)
  local is_guarded = string.find(ops, ',fenced,', 1, true)
  local index_key = is_guarded and write.guarded_key or write.dead_key
  local retention_ms = is_guarded and guarded_ms or tombstone_ms
  redis.call('ZADD', index_key, change.sequence, write.member)
  if record.expiry_entry or record.is_permanent then
    remove_from_index(write, record)
    redis.call('DEL', write.record_key)
  end
  redis.call('HSET', write.record_key, 'c', change.id, 'o', ops)
  redis.call('PEXPIRE', write.record_key, retention_ms)
  if should_sweep then
    redis.call('ZREMRANGEBYSCORE', index_key, '-inf', change.sequence - retention_ms * SEQUENCES_PER_MS)
  end
  redis.call('PEXPIRE', index_key, retention_ms)
end

-- Stores `ops`, and leaves the key's value and version as they are.
local function store_rejection(write, record, change, ops)
  if not record.version then
    store_tombstone(write, record, change, ops)
  elseif record.expiry_entry then
    local expiry = format_expiry(change.id, record.expires_at_ms, record.version)
    redis.call('ZADD', write.expiring_key, change.sequence, record.expiry_entry)
    redis.call('HSET', write.record_key, 'c', change.id, 'o', ops, 'x', expiry)
  else
    redis.call('ZADD', write.live_key, change.sequence, write.member)
    redis.call('HSET', write.record_key, 'c', change.id, 'o', ops)
  end
end

local function store_permanent_value(write, record, change, ops)
  redis.call('ZADD', write.live_key, change.sequence, write.member)
  redis.call('HSET', write.record_key, 'c', change.id, 'v', change.id, 't', write.type, 'b', write.value, 'o', ops)
  if record.expiry_entry then
    remove_from_index(write, record)
    redis.call('HDEL', write.record_key, 'x')
  end
  -- The record has a TTL if it was a tombstone or an expiring key.
  if record.ops and not record.is_permanent then
    redis.call('PERSIST', write.record_key)
  end
end

local function store_expiring_value(write, record, change, ops, expires_at_ms)
  local entry = index_entry(write.member, expires_at_ms, ops, tombstone_ms, guarded_ms)
  local expiry = format_expiry(change.id, expires_at_ms, change.id)
  index_expiring(write.expiring_key, change.sequence, entry)
  redis.call('HSET', write.record_key, 'c', change.id, 'x', expiry, 't', write.type, 'b', write.value, 'o', ops)
  if record.is_permanent then
    redis.call('HDEL', write.record_key, 'v')
  end
  redis.call('PEXPIREAT', write.record_key, deletion_time(entry))
  if entry ~= record.expiry_entry then
    remove_from_index(write, record)
  end
  if should_sweep then
    sweep_expiring(write.expiring_key, now)
  end
end

local function apply_write(write)
  -- 1. Check that this shard owns the key's slot.
  local mark, last_sequence = unpack(redis.call('HMGET', write.stripe_key, write.slot, 'last'))
  local epoch = mark and string.match(mark, '^(%d+) own$')
  if not epoch or tonumber(epoch) < write.epoch_min then
    return { 'moved', mark or '' }
  end

  -- 2. Check the write against the key's version and its recent operations. A retry, an expired call or a stale fencing
  -- token leaves nothing to store. All writes share one condition and operation id, taken from ARGV.
  local time = stripe_time(last_sequence, now)
  local record = read_record(write, time)
  local reply, ops = evaluate_write(record.version, record.ops)
  if not ops then
    return { epoch, last_sequence or 0, reply }
  end

  -- 3. Number the change and store it. Even a failed condition is stored, so that a retry fails in the same way.
  local change = next_change(write, epoch, last_sequence)
  local has_failed_condition = reply ~= nil
  if has_failed_condition then
    store_rejection(write, record, change, ops)
  elseif write.is_deletion then
    store_tombstone(write, record, change, append_operation(ops, 'deleted'))
    reply = { 'result', 'deleted', '', 0 }
  else
    local effect = record.version and 'updated' or 'created'
    ops = append_operation(ops, effect, change.id)
    if write.ttl_ms then
      store_expiring_value(write, record, change, ops, time + write.ttl_ms)
    else
      store_permanent_value(write, record, change, ops)
    end
    reply = { 'result', effect, change.id, 0 }
  end
  return { epoch, tonumber(change.sequence), reply }
end

local replies = {}
for n, write in ipairs(decode_writes()) do
  replies[n] = apply_write(write)
end
return replies
