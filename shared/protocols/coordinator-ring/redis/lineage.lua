#!lua flags=allow-key-locking
-- Fragment: ballots and lineages, which reveal a leader that has lost its last writes (lineage.ts).
--
-- A lineage is the field `lineage` of a record: the epoch, the record's counter and those of its predecessors, each
-- followed by a space. A stored field may have outlived its record, so it only applies to the
-- ballot that it starts with.
--
-- next_ballot(partition, epoch, old, now) issues the ballot that follows the record `old`, and returns its counter and
-- its lineage. A counter is at least the time in tenths of a millisecond. That is 14 digits, the most that Lua formats
-- exactly by default.
--
-- is_lineage_of(lineage, epoch, counter) returns whether the lineage starts with this ballot.
--
-- lineage_of(record) returns the lineage of a record from `read_record`, or '' if it has none.
--
-- skips(lineage, epoch, counter) returns whether the lineage omits this ballot, although it covers its time.
--
-- Defines: is_lineage_of, lineage_of, next_ballot, skips

local function starts_with(text, prefix)
  return string.sub(text, 1, #prefix) == prefix
end

local function is_lineage_of(lineage, epoch, counter)
  return starts_with(lineage, string.format('%.0f %.0f ', epoch, counter))
end

local function lineage_of(record)
  local lineage = record.lineage or ''
  local is_current = record.epoch == 0 or is_lineage_of(lineage, record.epoch, record.counter)
  return is_current and lineage or ''
end

local function next_ballot(partition, epoch, old, now)
  partition.counter = math.max(partition.counter + 1, now * 10)
  local prefix = string.format('%.0f ', epoch)
  local lineage = lineage_of(old)
  local predecessors = string.format('%.0f ', old.epoch == epoch and old.counter or 0)
  if starts_with(lineage, prefix) then
    predecessors = string.sub(lineage, #prefix + 1)
  end
  return partition.counter, prefix .. string.format('%.0f ', partition.counter) .. predecessors
end

local function skips(lineage, epoch, counter)
  local lineage_epoch, newest = string.match(lineage, '^(%d+) (%d+) ')
  if not newest or tonumber(lineage_epoch) ~= epoch or counter >= tonumber(newest) then
    return false
  end
  if string.find(lineage, string.format(' %.0f ', counter), 1, true) then
    return false
  end
  local oldest = string.match(lineage, ' (%d+) $')
  return counter > tonumber(oldest)
end
