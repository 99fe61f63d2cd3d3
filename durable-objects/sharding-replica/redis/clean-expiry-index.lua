#!lua flags=allow-key-locking
-- Removes leftovers from the index of keys that expire: members whose record is gone, or was changed by a version that knows no expiry.
-- A member that belongs to its record has the sequence of the record's last change. A repeat, or a call that arrives late, is harmless.
-- KEYS for each member  expiring, record
-- ARGV  the members
-- Returns nothing.
for i, entry in ipairs(ARGV) do
  local expiring, record = KEYS[2 * i - 1], KEYS[2 * i]
  local sequence = string.match(redis.call('HGET', record, 'c') or '', '^%d+%.(%d+)')
  if tonumber(sequence) ~= tonumber(redis.call('ZSCORE', expiring, entry)) then redis.call('ZREM', expiring, entry) end
end
