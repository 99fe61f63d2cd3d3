#!lua flags=no-writes,allow-key-locking
-- Fragment: functions for expiring records.
--
-- A record stores its expiry as the entry `/version,,,9007199254740991,expires,ends_ms;` in front of its recent writes
-- (`ops`), so the expiry is copied wherever the record goes. A stored entry may have outlived its
-- value, so it only applies to the version that it names. A tombstone has no version, so its entry, if any, has an
-- empty one. That entry specifies how long garbage collection may be deferred.
--
-- parse_expiry(ops, version) returns when the record expires (nil for never), and `ops` without the entry.
--
-- format_expiry(version, ends_ms) returns the entry.
--
-- Defines: format_expiry, parse_expiry

local function parse_expiry(ops, version)
  local entry_version, ends_ms, rest = string.match(ops or '', '^/([^,]*),,,9007199254740991,expires,(%d+);(.*)$')
  if not entry_version then
    return nil, ops
  end
  return entry_version == version and tonumber(ends_ms) or nil, rest
end

local function format_expiry(version, ends_ms)
  return string.format('/%s,,,9007199254740991,expires,%.0f;', version, ends_ms)
end
