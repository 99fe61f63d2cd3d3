/**
 * @module
 * Makes a script fail on Redis's Lua where it relies on a conversion or a function that Upstash may lack. The test
 * runner applies it to every `.lua` file that a test in Node imports.
 *
 * Upstash very probably runs scripts on gopher-lua, while the local stack uses Redis's Lua 5.1. Write only what both
 * agree on. This module enforces rules 1 and 12, and rejects `redis.sha1hex`. The other rules must be checked in review.
 *
 * 1. Call `tonumber()` on a string before passing it to `math.*`, or to `%d` or `%f` of `string.format`. On gopher-lua,
 *    `string.format('%.0f', '12')` returns `%!f(string=)`, and versions before 2023 reject `math.min('2', 3)`.
 * 2. Never append a value that may be nil. `t[#t + 1] = nil` takes a slot on gopher-lua, and `table.sort` then fails.
 * 3. Write `string.match(…) or ''` in the last argument of a call if the match can fail. A failed match returns no
 *    value instead of nil, so `tonumber(string.match(…))` raises an error.
 * 4. In a multiple assignment, do not mix variables with table fields, and do not read a target in a later value. `x,
 *    t[k] = 1, v` can give `x` the value of `k`, and locals are assigned too early.
 * 5. Use `redis.pcall` for a command that may fail. After `pcall` has caught an error, only undo and return: from then
 *    on, closures and the main chunk have separate copies of their shared locals.
 * 6. Parse a score that a user chose with `score + 0`, and digits with leading zeros with `tonumber()`.
 *    `tonumber('1e+15')` and `tonumber('inf')` are nil on gopher-lua, and `'010' + 0` is 8.
 * 7. Give a numeric `for` numbers. A string as its limit is an error.
 * 8. Format a number that can have more than 14 digits with `string.format('%.0f', n)`. On gopher-lua, `..` prints all
 *    digits, while Redis rounds to 14.
 * 9. Use `cjson` only for arrays of strings and numbers. Upstash's is reported to drop nulls and to turn `{}` into
 *    `[]`.
 * 10. Of `redis.*`, use only `call`, `pcall` and `error_reply`, and do not use `bit`, `struct` or `cmsgpack`. Upstash
 *     is not known to have the others.
 * 11. Do not rely on the order of `pairs`, `HKEYS` or `HGETALL`, or on the start of an error message. The order
 *     differs, and an error starts with `@user_script:N:`.
 * 12. Start `XPENDING` at the next ID instead of `(id`. Upstash documents an exclusive start only for `XRANGE`.
 * 13. Do not assign `a and b` to an existing local that may be truthy, unless an `or` follows. If `a` is false,
 *     gopher-lua can leave the old value. A new `local`, a table field and `a and b or c` are safe.
 *
 * Comments are stripped before Redis sees a script, but line numbers are preserved and continue across joined files.
 * gopher-lua is at https://github.com/yuin/gopher-lua.
 *
 * Files that are joined into one script share their top-level locals, so their headers also have `Needs from` and
 * `Defines` lines, which `tidy.test.ts` verifies. Wrap comments at 120 columns by hand.
 */

/**
 * Lua code that shadows each library with a strict version. Using `_G` prevents the parts of a joined script from
 * wrapping each other's wrappers.
 */
const STRICT = {
  math: `
    local math = setmetatable({}, { __index = function(strict, name)
      local original = _G.math[name]
      strict[name] = type(original) ~= 'function' and original or function(...)
        for i = 1, select('#', ...) do
          if type((select(i, ...))) == 'string' then error('math.' .. name .. ' needs tonumber() for Upstash', 2) end
        end
        return original(...)
      end
      return strict[name]
    end })`,
  string: `
    local string = setmetatable({ format = function(format, ...)
      local i = 0
      for conversion in _G.string.gmatch(format, '%%[^%a%%]*(.)') do
        if conversion ~= '%' then i = i + 1 end
        if _G.string.find(conversion, '[^sq%%]') and type((select(i, ...))) == 'string' then
          error('string.format needs tonumber() for Upstash', 2)
        end
      end
      return _G.string.format(format, ...)
    end }, { __index = _G.string })`,
  xpending: `
    local function strict_xpending(...)
      if _G.string.sub(select(3, ...) or '', 1, 1) == '(' then error('XPENDING needs an inclusive start for Upstash', 2) end
      return redis.call('XPENDING', ...)
    end`,
};

const XPENDING_CALL = "redis.call('XPENDING', ";

/**
 * Adds the strict libraries to a script, without changing its line numbers.
 *
 * @throws Error if the script calls `redis.sha1hex`
 */
export function withSubsetChecks(source: string): string {
  if (source.includes("redis.sha1hex(")) throw new Error("Upstash may lack redis.sha1hex");
  const checks = [
    ...(source.includes("math.") ? [STRICT.math] : []),
    ...(source.includes("string.format") ? [STRICT.string] : []),
    ...(source.includes(XPENDING_CALL) ? [STRICT.xpending] : []),
  ];
  const line = checks.join("").replaceAll(/\n\s*/g, " ");
  return source
    .replaceAll(XPENDING_CALL, "strict_xpending(")
    .replace("\n", () => `\n${line}${line === "" ? "" : " "}`);
}
