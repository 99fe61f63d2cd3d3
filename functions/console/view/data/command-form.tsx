/** @module The form in a command's dialog, and errors in the terms of its fields. */
import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import type { Problem } from "../../../../shared/client/index.ts";
import type { Scope } from "../../../../shared/config/scopes-and-tenants.ts";
import { formatDuration } from "../format.ts";
import { ViewedTarget } from "./viewed-target.ts";

export interface Field {
  readonly label: string;
  /** The field's initial value. */
  readonly value?: string | undefined;
  /** A `number` may have a fraction, an `integer` may be negative, and a `count` is at least 1. */
  readonly kind?: "number" | "integer" | "count" | "lines";
  /** The values to choose from. */
  readonly choices?: readonly string[];
  readonly isOptional?: boolean;
  /** What the API calls this field, if not by its name. */
  readonly sentAs?: string;
}

export interface FormContent<Name extends string = string> {
  readonly label: string;
  /** The dialog's text: what will happen, and whether it can be undone. */
  readonly description?: string;
  readonly fields?: Readonly<Record<Name, Field>>;
  /** The label of the dialog's submit button. Default: `label`. */
  readonly button?: string;
  readonly isHarmful?: boolean;
  /** The button is hidden if the API key is known to lack this scope. Default: `write`. */
  readonly scope?: Scope;
}

interface CommandFormProps {
  readonly content: FormContent;
  readonly isRunning: boolean;
  /** The progress or the error. */
  readonly status: ComponentChildren;
  /** Handles a click on the submit button, before the form is submitted. */
  readonly onClick: (event: MouseEvent) => void;
  readonly onConfirm: (form: HTMLFormElement) => void;
}

const NUMBER_INPUTS = {
  number: { type: "number", min: 0, step: "any" },
  integer: { type: "number", step: 1 },
  count: { type: "number", min: 1, step: 1 },
} as const;

export function CommandForm({ content, isRunning, status, onClick, onConfirm }: CommandFormProps) {
  const { label, description, fields, button, isHarmful, scope } = content;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onConfirm(event.currentTarget);
      }}
    >
      <h2>{label}</h2>
      {scope === "operator" ? (
        <p>
          <b>This affects all tenants.</b>
        </p>
      ) : (
        <AffectedTenant />
      )}
      {description !== undefined && <p>{description}</p>}
      {Object.entries(fields ?? {}).map(([name, field]) => renderField(name, field, isRunning))}
      {status}
      <div class="actions">
        <button
          type="submit"
          class={isHarmful ? "action harm" : "action main"}
          aria-disabled={isRunning}
          aria-busy={isRunning}
          onClick={onClick}
        >
          {button ?? label}
        </button>
        {isRunning ? (
          <span class="soft" role="status">
            Running. It can no longer be canceled.
          </span>
        ) : (
          // Cancel takes the focus, so that holding Enter on the button that opened the dialog deletes nothing.
          <button
            type="button"
            class="action"
            onClick={({ currentTarget }) => currentTarget.closest("dialog")?.close()}
            autofocus={fields === undefined}
          >
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}

function AffectedTenant() {
  const target = useContext(ViewedTarget);
  if (target === null) return null;
  return <p>Tenant: {target.tenant === null ? "the API key's own" : <b>{target.tenant}</b>}</p>;
}

function renderField(name: string, field: Field, readOnly: boolean) {
  const { label, value, kind, choices, isOptional } = field;
  const common = { name, defaultValue: value, required: !isOptional, readOnly, spellcheck: false };
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the label wraps one of three controls.
    <label key={name}>
      {label}
      {choices !== undefined ? (
        <select name={name} disabled={readOnly}>
          {choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : kind === "lines" ? (
        <textarea {...common} />
      ) : (
        <input {...common} {...(kind && NUMBER_INPUTS[kind])} />
      )}
    </label>
  );
}

/** Calls an invalid field by its label, and warns if the change may have been applied despite the error. */
export function describeProblem(problem: Problem, { fields = {} }: FormContent): string {
  const {
    status,
    detail,
    outcome,
    errors: [{ at, message } = { at: "", message: "" }] = [],
  } = problem;
  if (outcome === "unknown")
    return `${detail} The change may have been applied, so check before you try again.`;
  const sentAs = at.split(".").at(-1);
  const [, field] =
    Object.entries(fields).find(([name, one]) => (one.sentAs ?? name) === sentAs) ?? [];
  if (status !== 400 || field === undefined) return detail;
  const rule = at.endsWith("Ms")
    ? message.replace(/\d+/g, (ms) => formatDuration(Number(ms)))
    : message;
  return `“${field.label}” ${rule}.`;
}
