#!lua flags=allow-key-locking
-- Fragment: limits the payloads that one script handles, because Redis serves no other call meanwhile. All partitions
-- and steps share the budget. The messages that a call sends or receives do not count, since they have their own limit.
--
-- Defines: count_affordable, has_budget, spend_on_copy, spend_on_read

-- Loading an entry takes about as long as loading this many more bytes of payload.
local READ_OVERHEAD_BYTES = 400
-- Converting a payload to or from JSON and storing it takes about this many times as long as loading it.
local COPY_FACTOR = 4
local budget_bytes = 3000000

local function has_budget()
  return budget_bytes > 0
end

local function spend_on_read(payload)
  budget_bytes = budget_bytes - #payload - READ_OVERHEAD_BYTES
end

local function spend_on_copy(payload)
  budget_bytes = budget_bytes - COPY_FACTOR * (#payload + READ_OVERHEAD_BYTES)
end

-- Returns how many more payloads of this size may be read.
local function count_affordable(bytes)
  return math.max(0, math.ceil(budget_bytes / (bytes + READ_OVERHEAD_BYTES)))
end
