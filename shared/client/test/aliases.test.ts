import { expect, expectTypeOf, it } from "vitest";
import * as client from "../index.ts";

it("exports each error class under both of its names", () => {
  expect(new client.LockRefused("held")).toBeInstanceOf(client.LockRefusedError);
  expect(client.RefusedError).toBe(client.Refused);
});

it("exports the deprecated names of option types", () => {
  expectTypeOf<client.ConsumeWish>().toEqualTypeOf<client.ConsumeOptions>();
  expectTypeOf<client.LockWish>().toEqualTypeOf<client.WithLockOptions>();
  expectTypeOf<client.ClientLockWish>().toEqualTypeOf<client.ClientLockOptions>();
});
