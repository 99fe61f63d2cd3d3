#!lua flags=no-writes,allow-key-locking
-- Reads the accepted ballot of each of several records.
--
-- KEYS[1..]  records (hashes), one per name
--
-- Returns their ballots in the same order, with '' for a missing record.
-- Retry: safe, changes nothing.

local ballots = {}
for at, key in ipairs(KEYS) do
  ballots[at] = redis.call('HGET', key, 'accepted') or ''
end
return ballots
