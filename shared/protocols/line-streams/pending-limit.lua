#!lua flags=allow-key-locking
-- Fragment for every script that assigns messages to a consumer. Upstash allows a consumer 1,000 pending entries in one
-- stream (Upstash docs, "ERR XReadGroup is cancelled"). These scripts stay below that: see limits.ts.
--
-- Defines: PARTITION_PENDING_MAX, pending_counts

local PARTITION_PENDING_MAX = 900

-- Returns the number of pending entries in one stream, by consumer.
local function pending_counts(stream, group_name)
  local counts = {}
  for _, row in ipairs(redis.call('XPENDING', stream, group_name)[4] or {}) do
    counts[row[1]] = tonumber(row[2])
  end
  return counts
end
