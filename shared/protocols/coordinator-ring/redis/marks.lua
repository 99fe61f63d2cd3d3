#!lua flags=allow-key-locking
-- Fragment: marks, the index entries that let the sweep find deleted and expiring records without reading all the
-- others.
--
-- A mark is the field `mark <index member>` of the partition's hash. `save_partition` stores it with the digest, so it
-- costs no command. Its value is `at_ms,ends_ms,is_deleted,is_fenced`. Writing a value without an expiry leaves an
-- earlier mark in place, for the sweep to remove.
--
-- mark_field(member) returns the name of the field.
--
-- add_mark(partition, member, version, ops, at_ms) queues a mark for `save_partition` if the record is deleted (its
-- version is '') or expires, and returns whether it did.
--
-- Needs from expiry.lua: parse_expiry
-- Defines: add_mark, mark_field

local function mark_field(member)
  return 'mark ' .. member
end

local function add_mark(partition, member, version, ops, at_ms)
  local ends_ms = parse_expiry(ops, version)
  if version ~= '' and not ends_ms then
    return false
  end
  local is_deleted = version == '' and 1 or 0
  local is_fenced = string.find(ops or '', ',fenced,', 1, true) and 1 or 0
  table.insert(partition.fields, mark_field(member))
  table.insert(partition.fields, string.format('%.0f,%.0f,%d,%d', tonumber(at_ms), ends_ms or 0, is_deleted, is_fenced))
  return true
end
