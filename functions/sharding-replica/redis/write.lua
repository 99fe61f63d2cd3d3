#!lua flags=allow-key-locking
-- Writes records of slots that this shard owns. write-conditions.lua decides whether each write applies.
--
-- KEYS[1..]   per write: stripe, record, live, dead, guarded, expiring; see shared/protocols/sharding-replica/keys.ts
-- ARGV[1..7]  see write-conditions.lua
-- ARGV[8]     tombstone_ms
-- ARGV[9]     guarded_ms
-- ARGV[10..]  per write: slot, member, type, value, ttl_ms, since. An empty type deletes; an empty ttl_ms means no
--   expiry. A mark with a lower epoch than `since` shows that this database has been replaced
--
-- Returns per write { 'moved', mark } if the shard does not own the slot, otherwise
--   { epoch, sequence, reply of the write or of `judge` }.
-- Retry: returns the original result.
--
-- A record is a hash with `c` (last change) and `o` (recent writes), and while the key exists `v` (version), `t` (type)
-- and `b` (value in base64). An expiring record has `x` instead of `v` (expiring.lua). Once it has expired the key does
-- not exist, although the record is still there.
--
-- TTLs: a tombstone and the slot's tombstone index live for tombstone_ms after the last deletion, or for guarded_ms if
-- the record has fencing tokens. An expiring record lives equally long after its expiry.
--
-- Each index is updated before its record because the index may be full. In that case the write has changed nothing
-- else.
--
-- Needs from write-conditions.lua: judge, known, now
-- Needs from expiring.lua: entry_of, expiry_of, expiry_text, forget_expiry, index_expiring, sweep_expiring, time_of,
--   time_of_stripe

local function bury(record, dead, guarded, member, change, sequence, ops, remove)
  local index = dead
  local keep_ms = ARGV[8]
  if string.find(ops, ',fenced,', 1, true) then
    index, keep_ms = guarded, ARGV[9]
  end
  redis.call('ZADD', index, sequence, member)
  remove()
  redis.call('HSET', record, 'c', change, 'o', ops)
  redis.call('PEXPIRE', record, keep_ms)
  -- Old members do no harm, so one deletion in sixteen looks for them.
  if now % 16 == 0 then
    redis.call('ZREMRANGEBYSCORE', index, '-inf', sequence - keep_ms * 8)
  end
  redis.call('PEXPIRE', index, keep_ms)
end

local function write(k, a)
  local stripe, record, live, dead, guarded, expiring = unpack(KEYS, k, k + 5)
  local slot, member, type, value, ttl_ms, since = unpack(ARGV, a, a + 5)
  local mark, last = unpack(redis.call('HMGET', stripe, slot, 'last'))
  local epoch = mark and string.match(mark, '^(%d+) own$')
  if not epoch or tonumber(epoch) < tonumber(since) then
    return { 'moved', mark or '' }
  end
  local time = time_of_stripe(last, now)
  local held, stored, ops, x = unpack(redis.call('HMGET', record, 'c', 'v', 'o', 'x'))
  local expires_at, version = expiry_of(held, x)
  local entry = expires_at and entry_of(member, expires_at, ops, ARGV[8], ARGV[9])
  if x and not entry then
    forget_expiry(record, expiring, member, x, ARGV[8], ARGV[9])
  end
  if not entry then
    version = stored
  elseif expires_at <= time then
    version = false
  end
  local said, kept = judge(version, ops)
  if said and not kept then
    return { epoch, last or 0, said }
  end
  local sequence = math.max(tonumber(last or 0) + 1, now * 8)
  local change = string.format('%s.%.0f.%s', epoch, sequence, slot)
  redis.call('HSET', stripe, 'last', sequence)
  local function leave_index()
    if entry then
      redis.call('ZREM', expiring, entry)
    elseif stored then
      redis.call('ZREM', live, member)
    end
  end
  if said and version and entry then
    redis.call('ZADD', expiring, sequence, entry)
    redis.call('HSET', record, 'c', change, 'o', kept, 'x', expiry_text(change, expires_at, version))
  elseif said and version then
    redis.call('ZADD', live, sequence, member)
    redis.call('HSET', record, 'c', change, 'o', kept)
  elseif said or type == '' then
    if not said then
      said, kept = { 'answer', 'deleted', '', 0 }, known(kept, 'deleted')
    end
    bury(record, dead, guarded, member, change, sequence, kept, function()
      leave_index()
      if entry or stored then
        redis.call('DEL', record)
      end
    end)
  else
    local effect = version and 'updated' or 'created'
    said, kept = { 'answer', effect, change, 0 }, known(kept, effect, change)
    if ttl_ms == '' then
      redis.call('ZADD', live, sequence, member)
      redis.call('HSET', record, 'c', change, 'v', change, 't', type, 'b', value, 'o', kept)
      if entry then
        redis.call('ZREM', expiring, entry)
        redis.call('HDEL', record, 'x')
      end
      -- The record has a TTL if it was a tombstone or an expiring key.
      if ops and not stored then
        redis.call('PERSIST', record)
      end
    else
      local fresh = entry_of(member, time + ttl_ms, kept, ARGV[8], ARGV[9])
      index_expiring(expiring, sequence, fresh)
      local text = expiry_text(change, time + ttl_ms, change)
      redis.call('HSET', record, 'c', change, 'x', text, 't', type, 'b', value, 'o', kept)
      if stored then
        redis.call('HDEL', record, 'v')
      end
      redis.call('PEXPIREAT', record, time_of(fresh))
      if fresh ~= entry then
        leave_index()
      end
      if now % 16 == 0 then
        sweep_expiring(expiring, now)
      end
    end
  end
  return { epoch, sequence, said }
end

local replies = {}
for i = 0, #KEYS / 6 - 1 do
  replies[i + 1] = write(6 * i + 1, 6 * i + 10)
end
return replies
