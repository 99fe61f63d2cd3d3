/**
 * @module
 * Makes a script fail on Redis's Lua where it relies on a conversion or a function that Upstash may lack. The test runner
 * applies it to every `.lua` file that a test in Node imports. CONTRIBUTING.md lists the rules of the subset.
 */

/** By library: Lua that shadows it with a strict one. `_G` keeps the parts of a joined script from wrapping each other. */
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
};

/** Line numbers stay the same. @throws Error if the script calls `redis.sha1hex` */
export function withSubsetChecks(source: string): string {
  if (source.includes("redis.sha1hex(")) throw new Error("Upstash may lack redis.sha1hex");
  const checks = [
    ...(source.includes("math.") ? [STRICT.math] : []),
    ...(source.includes("string.format") ? [STRICT.string] : []),
  ];
  const line = checks.join("").replaceAll(/\n\s*/g, " ");
  return source.replace("\n", () => `\n${line}${line === "" ? "" : " "}`);
}
