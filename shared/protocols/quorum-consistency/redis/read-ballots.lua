#!lua flags=no-writes,allow-key-locking
-- Tells under which ballots a node holds some records.
-- KEYS    records
-- Returns their ballots in this order, '' for a record that it does not hold. Changes nothing.
local ballots = {}
for at, key in ipairs(KEYS) do ballots[at] = redis.call('HGET', key, 'accepted') or '' end
return ballots
