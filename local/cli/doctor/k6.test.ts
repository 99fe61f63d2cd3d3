import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished, vi } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { findBuildBlocker, installAdvice, parseK6Version } from "./k6.ts";

describe("k6", () => {
  it("is accepted in major versions 1 and 2", ({ expect }) => {
    expect(parseK6Version("k6 v1.8.1 (go1.26.8, linux/amd64)")).toBe("1.8.1");
    expect(parseK6Version("k6.exe v2.3.0 (commit/abc, go1.27)")).toBe("2.3.0");
    expect(parseK6Version("k6 v0.57.0 (go1.23)")).toBeNull();
    expect(parseK6Version("k6 v1.2.3 (go1.24)")).toBeNull();
    expect(parseK6Version("k6 v2.0.0 (go1.26)")).toBe("2.0.0");
    expect(parseK6Version("command not found")).toBeNull();
  });

  it("is built with Go 1.25 or newer; otherwise there is an install command for the platform", ({
    expect,
  }) => {
    const dir = createTempDir();
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("PATH", dir);
    const withGo = (version: string) => {
      writeFileSync(join(dir, "go"), `#!/bin/sh\necho go version go${version}`, { mode: 0o755 });
      return findBuildBlocker();
    };
    expect(findBuildBlocker()).toMatch(/Go is not installed/);
    for (const version of ["1.25", "1.26.8", "2.0"]) expect(withGo(version)).toBeNull();
    for (const version of ["1.24.9", "1.9"]) expect(withGo(version)).toMatch(/older than 1.25/);
    expect(installAdvice("Go is not installed", "darwin")).toMatch(/brew install k6/);
    expect(installAdvice("Go is not installed", "linux")).toMatch(/grafana\.com/);
  });
});
