/**
 * @module
 * The shapes of lines. Their faults are sentences without a full stop.
 */
import * as z from "zod";

export const text = (field: string) => z.string(`${field} must be text in double quotes`);

export const name = (field: string) => text(field).min(1, `${field} must not be empty`);

export const time = (field: string) =>
  z.iso.datetime({
    offset: true,
    error: `${field} must be a time such as 2027-01-31T12:00:00Z`,
  });

/** An object that has no other fields. */
export const shapeOf = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, {
    error: (issue) =>
      issue.code === "unrecognized_keys"
        ? `it has the unknown field ${JSON.stringify(issue.keys[0])}`
        : "it must be an object in braces",
  });

export const faultOf = (error: z.ZodError): string =>
  error.issues[0]?.message ?? "it is no such record";

const REVISION = "definitionRevision must be an integer from 1 on";

export const definitionRevision = z.int(REVISION).min(1, REVISION).optional();
