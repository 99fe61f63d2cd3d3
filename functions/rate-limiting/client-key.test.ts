import { describe, it } from "vitest";
import { clientKey } from "./client-key.ts";

const of = (address: string) => clientKey({ address });

describe("the caller that a limit counts", () => {
  it("is the API key, else the user, else the address, else a shared key", ({ expect }) => {
    const address = "192.0.2.1";
    expect(clientKey({ apiKey: "k", user: "u", address })).toBe("key:k");
    expect(clientKey({ user: "u", address })).toBe("user:u");
    expect(clientKey({ address })).toBe("ip:192.0.2.1");
    expect(clientKey({})).toBe("ip:-");
  });

  it("is an IPv4 address, or the first 64 bits of an IPv6 address in any notation", ({
    expect,
  }) => {
    const same = ["2001:db8:1:2::", "2001:DB8:1:2:3:4:5:6", "2001:0db8:0001:0002::ffff"];
    for (const address of same) expect(of(address)).toBe("ip:2001:db8:1:2::/64");
    expect(of("2001:db8:1:3::1")).not.toBe(of("2001:db8:1:2::1"));
    expect(of("2001:db8::1")).toBe("ip:2001:db8:0:0::/64");
    expect(of("::1")).toBe("ip:0:0:0:0::/64");
    expect(of("1::8")).toBe("ip:1:0:0:0::/64");
    expect(of("::ffff:192.0.2.1")).toBe("ip:192.0.2.1");
    expect(of("0:0:0:0:0:ffff:192.0.2.1")).toBe("ip:192.0.2.1");
  });

  it.for([
    "::ffff:c000:201",
    "0000:0000:0000:0000:0000:FFFF:C000:0201",
    "[0::ffff:c000:201]:443",
    "::ffff:0:192.0.2.1",
    "64:ff9b::c000:201",
    "64:ff9b::192.0.2.1",
    "::192.0.2.1",
  ])("is the IPv4 address that %s stands for", (address, { expect }) => {
    expect(of(address)).toBe("ip:192.0.2.1");
  });

  it("is not an IPv4 address that a subscriber has put into its own network", ({ expect }) => {
    for (const address of ["2001:db8::ffff:c000:201", "2001:db8::ffff:192.0.2.1"])
      expect(of(address)).toBe("ip:2001:db8:0:0::/64");
  });

  it("is the address that the nearest proxy has added, without its port or the rest of the list", ({
    expect,
  }) => {
    for (const text of ["192.0.2.1:5123", "192.0.2.1:80", "made-up, 198.51.100.7,192.0.2.1"]) {
      expect(of(text), text).toBe("ip:192.0.2.1");
    }
    for (const text of ["[2001:db8:1:2::3]:443", "[2001:db8:1:2::4]", "::1, 2001:db8:1:2::5"]) {
      expect(of(text), text).toBe("ip:2001:db8:1:2::/64");
    }
  });
});
