/** @module A button that changes data. It opens a dialog first if it needs input or cannot be undone. */
import { signal, useSignal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect, useLayoutEffect, useRef } from "preact/hooks";
import type { Scope } from "../../../../shared/config/scopes-and-tenants.ts";
import { currentRoute, linkTo } from "../../app/hash-route.ts";
import { type LoadResult, refresh } from "./data-loader.tsx";
import { useScope, ViewedTarget } from "./viewed-target.ts";

/** The route of the enclosing list or selected entry. */
export const RouteContext = createContext<readonly string[] | null>(null);

export interface Field {
  readonly label: string;
  /** The field's initial value. */
  readonly value?: string | undefined;
  /** A `number` may have a fraction, and an `integer` may be negative. */
  readonly kind?: "number" | "integer" | "lines";
  readonly isOptional?: boolean;
}

type FieldReader<Name extends string> = (name: Name) => string;

export interface CommandProps<Name extends string, Data> {
  readonly label: string;
  /** The dialog's text: what will happen, and whether it can be undone. */
  readonly description?: string;
  readonly fields?: Readonly<Record<Name, Field>>;
  /** The label of the dialog's submit button. Default: `label`. */
  readonly button?: string;
  readonly isHarmful?: boolean;
  /** The button is hidden if the API key is known to lack this scope. Default: `write`. */
  readonly scope?: Scope;
  /** Performs the change. A returned problem or a thrown error is shown to the user. */
  readonly run: (text: FieldReader<Name>) => Promise<LoadResult<Data>>;
  /** The success message. */
  readonly done?: string | ((data: Data) => string);
  /** Whether the command deletes the selected entry. If so, the page returns to the list. */
  readonly closes?: boolean;
  /** The field whose value names the entry to open after the command succeeds. */
  readonly opens?: NoInfer<Name>;
}

const NUMBER_INPUTS = {
  number: { type: "number", min: 0, step: "any" },
  integer: { type: "number", step: 1 },
} as const;

const notice = signal("");

/** Shows the last command's success message, until the user clicks another button or link. */
export function Notice() {
  useEffect(() => {
    const clearNotice = ({ target }: Event) => {
      if (target instanceof Element && target.closest("a, button")) notice.value = "";
    };
    addEventListener("click", clearNotice, { capture: true });
    return () => {
      removeEventListener("click", clearNotice, { capture: true });
      notice.value = "";
    };
  }, []);
  return (
    <p class="notice" role="status">
      {notice.value}
    </p>
  );
}

export function Command<Name extends string, Data>(props: CommandProps<Name, Data>) {
  const enclosingRoute = useContext(RouteContext) ?? [];
  const isAllowed = useScope(props.scope ?? "write");
  // A snapshot of the props at the time of the click, so that a reload cannot change what the user is confirming.
  const pending = useSignal<typeof props | null>(null);
  const isBusy = useSignal(false);
  const failure = useSignal<string | null>(null);
  const [button, dialog] = [useRef<HTMLButtonElement>(null), useRef<HTMLDialogElement>(null)];
  useLayoutEffect(() => dialog.current?.showModal(), [pending.value]);
  // If the button disappears with its row, move the focus to the enclosing section.
  useLayoutEffect(() => {
    const element = button.current;
    return () => {
      if (document.activeElement === element)
        element?.closest<HTMLElement>("[tabindex='-1']")?.focus();
    };
  }, []);

  const perform = async ({ run, done, closes, opens }: typeof props, form?: HTMLFormElement) => {
    if (isBusy.value) return;
    const texts = new FormData(form);
    const text = (name: Name) => String(texts.get(name));
    [isBusy.value, failure.value] = [true, null];
    try {
      const { data, error } = await run(text);
      if (error !== undefined) throw new Error(error.detail);
      dialog.current?.close();
      notice.value = typeof done === "function" && data ? done(data) : String(done ?? "Done.");
      if (closes) goTo(enclosingRoute.slice(0, -1));
      if (opens !== undefined) goTo([...enclosingRoute, text(opens)]);
      refresh();
    } catch (error) {
      failure.value = error instanceof Error ? error.message : String(error);
    }
    isBusy.value = false;
  };
  const close = () => {
    // A failure may mean that the page shows stale data.
    if (failure.value !== null) refresh();
    [pending.value, failure.value] = [null, null];
  };
  const problem = failure.value !== null && (
    <p class="problem" role="alert">
      {failure.value}
    </p>
  );
  const press = () => {
    if (props.description === undefined && props.fields === undefined) void perform(props);
    else pending.value = props;
  };
  if (!isAllowed) return null;
  const dialogProps = pending.value;
  return (
    <>
      <button
        type="button"
        ref={button}
        class={props.isHarmful ? "action harm" : "action"}
        aria-busy={isBusy.value}
        onClick={press}
      >
        {props.label}
      </button>
      {dialogProps === null ? (
        problem
      ) : (
        <dialog ref={dialog} aria-label={dialogProps.label} onClose={close}>
          {renderDialogForm(dialogProps, problem, (form) => perform(dialogProps, form))}
        </dialog>
      )}
    </>
  );
}

function renderDialogForm<Name extends string, Data>(
  { label, description, fields, button, isHarmful, scope }: CommandProps<Name, Data>,
  problem: ComponentChildren,
  onConfirm: (form: HTMLFormElement) => void,
) {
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
      {Object.entries<Field>(fields ?? {}).map(renderField)}
      {problem}
      <div class="actions">
        <button type="submit" class={isHarmful ? "action harm" : "action main"}>
          {button ?? label}
        </button>
        {/* Cancel takes the focus, so that holding Enter on the button that opened the dialog deletes nothing. */}
        <button
          type="button"
          class="action"
          onClick={({ currentTarget }) => currentTarget.closest("dialog")?.close()}
          autofocus={fields === undefined}
        >
          Cancel
        </button>
      </div>
    </form>
  );
}

function AffectedTenant() {
  const target = useContext(ViewedTarget);
  if (target === null) return null;
  return <p>Tenant: {target.tenant === null ? "the API key's own" : <b>{target.tenant}</b>}</p>;
}

function renderField([name, { label, value, kind, isOptional }]: readonly [string, Field]) {
  const common = { name, defaultValue: value, required: !isOptional, spellcheck: false };
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the label wraps either a textarea or an input.
    <label key={name}>
      {label}
      {kind === "lines" ? (
        <textarea {...common} />
      ) : (
        <input {...common} {...(kind && NUMBER_INPUTS[kind])} />
      )}
    </label>
  );
}

/** Updates the route synchronously, so that a deleted entry is not loaded again. */
function goTo(parts: readonly string[]): void {
  currentRoute.value = parts;
  location.hash = linkTo(...parts);
}
