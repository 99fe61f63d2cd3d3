#!lua flags=allow-key-locking
-- Removes orphans from the expiry index: members whose record is gone, or was changed by a release without expiry
-- support. A valid member has the sequence number of its record's last change.
--
-- KEYS[1..]  per member: its slot's expiry index (sorted set), its record (hash)
-- ARGV[1..]  the members
--
-- Returns nothing.
-- Retry: harmless, and so is a late call.

for i, entry in ipairs(ARGV) do
  local expiring, record = KEYS[2 * i - 1], KEYS[2 * i]
  local sequence = string.match(redis.call('HGET', record, 'c') or '', '^%d+%.(%d+)')
  if tonumber(sequence) ~= tonumber(redis.call('ZSCORE', expiring, entry)) then
    redis.call('ZREM', expiring, entry)
  end
end
