#!lua flags=no-writes,allow-key-locking
-- Fragment: functions for expiring records.
--
-- A record stores its expiry as the entry `/version,,,9007199254740991,expires,ends_ms;` in front of its recent writes
-- (`ops`), so the expiry is copied wherever the record goes. Earlier releases keep the entry when they replace the
-- value, so it only applies to the version that it names. A tombstone has no version, and may have an entry without
-- one: the time until which its removal may wait.
--
-- expiry(ops, version) returns when the record expires (nil for never), and `ops` without the entry.
--
-- expiring(version, ends_ms) returns the entry.
--
-- Defines: expiring, expiry

local function expiry(ops, version)
  local of, ends, rest = string.match(ops or '', '^/([^,]*),,,9007199254740991,expires,(%d+);(.*)$')
  if not of then
    return nil, ops
  end
  return of == version and tonumber(ends) or nil, rest
end

local function expiring(version, ends)
  return string.format('/%s,,,9007199254740991,expires,%.0f;', version, ends)
end
