#!lua flags=no-writes,allow-key-locking
-- Computes a digest of each slot. Two shards have the same digest if every key has the same last change.
--
-- KEYS[1..]  per slot: live and expiring, the indexes of its keys without and with an expiry
-- ARGV[1]    cutoff_ms: records that Redis deletes before this time are skipped, because one shard may already have
--            dropped them
--
-- Returns per slot the number of keys and a polynomial hash of their sequence numbers. A sequence number identifies one
--   change of one key in its slot, so key names need not be hashed. Upstash is not known to offer a hash function to
--   scripts.
-- Retry: safe, read-only.

local cutoff_ms = tonumber(ARGV[1])

local PRIME, BASE = 34359738337, 48271 -- their product is below 2^53, so every step is exact
local digests = {}
for i = 1, #KEYS / 2 do
  local count, hash = 0, 0
  local function add(sequence)
    count = count + 1
    hash = (hash * BASE + sequence % PRIME) % PRIME
  end
  local live = redis.call('ZRANGE', KEYS[2 * i - 1], 0, -1, 'WITHSCORES')
  for at = 2, #live, 2 do
    add(live[at])
  end
  local expiring = redis.call('ZRANGE', KEYS[2 * i], 0, -1, 'WITHSCORES')
  for at = 2, #expiring, 2 do
    if tonumber(string.match(expiring[at - 1], '^%d+')) >= cutoff_ms then
      add(expiring[at])
    end
  end
  digests[i] = string.format('%.0f %.0f', count, hash)
end
return digests
