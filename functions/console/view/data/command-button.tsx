/**
 * @module
 * A button that changes data. It opens a dialog first if it needs input or cannot be undone. It acts once, on what the
 * user saw, and then says what happened.
 */
import { useSignal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { notice } from "../../app/command-notice.tsx";
import { currentRoute, linkTo } from "../../app/hash-route.ts";
import { isAllowed } from "../key-scopes.ts";
import { CommandForm, describeProblem, type FormContent } from "./command-form.tsx";
import { type LoadResult, refresh, ShownRefresh } from "./data-loader.tsx";

/** The route of the enclosing list or selected entry. */
export const RouteContext = createContext<readonly string[] | null>(null);

type FieldReader<Name extends string> = (name: Name) => string;

export interface CommandProps<Name extends string, Data> extends FormContent<Name> {
  /** Performs the change. A returned problem or a thrown error is shown to the user. */
  readonly run: (text: FieldReader<Name>) => Promise<LoadResult<Data>>;
  /** Finds what a bulk action will cover, before the dialog opens, and returns the dialog's text. */
  readonly prepare?: () => Promise<string>;
  /** Shows how far `prepare` or `run` has got. */
  readonly progress?: ComponentChildren;
  /** The success message. */
  readonly done: string | ((data: Data) => string);
  /** Whether the command deletes the selected entry. If so, the page returns to the list. */
  readonly closes?: boolean;
  /** The field whose value names the entry to open after the command succeeds. */
  readonly opens?: NoInfer<Name>;
}

/** The page stays as it is for this long after a click, so that a second click hits the same, busy button. */
const DOUBLE_CLICK_MS = 600;

export function Command<Name extends string, Data>(props: CommandProps<Name, Data>) {
  const enclosingRoute = useContext(RouteContext) ?? [];
  // A snapshot of the props at the time of the click, so that a reload cannot change what the user is confirming.
  const pending = useSignal<typeof props | null>(null);
  const isRunning = useSignal(false);
  const failure = useSignal<string | null>(null);
  // A button that asks for no confirmation stays busy until the page shows what it did.
  const awaitedRefresh = useSignal(0);
  const isSpent = useContext(ShownRefresh) < awaitedRefresh.value;
  const clickedAtMs = useRef(-DOUBLE_CLICK_MS);
  const [button, dialog] = [useRef<HTMLButtonElement>(null), useRef<HTMLDialogElement>(null)];
  useLayoutEffect(() => dialog.current?.showModal(), [pending.value]);
  const lastRun = useRef({ label: "", route: "" });
  const announceFailure = () => {
    notice.value = `“${lastRun.current.label}” failed. ${failure.value}`;
  };
  // If the button disappears with its row, keep its error in view, and move the focus to the enclosing section.
  useLayoutEffect(() => {
    const element = button.current;
    return () => {
      if (failure.value !== null && currentRoute.value.join() === lastRun.current.route)
        announceFailure();
      if (document.activeElement === element)
        element?.closest<HTMLElement>("[tabindex='-1']")?.focus();
    };
  }, []);

  /** Keeps the button busy during the work, and shows what that throws. */
  const attempt = async (label: string, work: (route: string) => Promise<void>) => {
    if (isRunning.value || isSpent) return;
    const route = currentRoute.value.join();
    [isRunning.value, failure.value, lastRun.current] = [true, null, { label, route }];
    try {
      await work(route);
    } catch (error) {
      failure.value = error instanceof Error ? error.message : String(error);
      if (button.current === null) announceFailure();
    }
    isRunning.value = false;
  };
  const perform = (confirmed: typeof props, form?: HTMLFormElement) =>
    attempt(confirmed.label, async (route) => {
      const { run, done, closes, opens } = confirmed;
      const texts = new FormData(form);
      const text = (name: Name) => String(texts.get(name));
      const { data, error } = await run(text);
      if (error !== undefined) throw new Error(describeProblem(error, confirmed));
      const remainingMs = clickedAtMs.current + DOUBLE_CLICK_MS - performance.now();
      if (remainingMs > 0) await new Promise((resolve) => setTimeout(resolve, remainingMs));
      dialog.current?.close();
      notice.value = typeof done === "string" ? done : data ? done(data) : "";
      // The browser's Back button works despite the dialog, so the user may be editing something else by now.
      if (currentRoute.value.join() === route) {
        if (closes) goTo(enclosingRoute.slice(0, -1));
        if (opens !== undefined) goTo([...enclosingRoute, text(opens)]);
      }
      const started = refresh();
      if (form === undefined) awaitedRefresh.value = started;
    });
  /** Ignores the second half of a double click, whose first half may have hit something else. */
  const noteClick = (event: MouseEvent) => {
    if (event.detail > 1) event.preventDefault();
    if (event.detail === 1) clickedAtMs.current = performance.now();
  };
  const press = (event: MouseEvent) => {
    noteClick(event);
    if (event.defaultPrevented) return;
    const { label, prepare, description, fields } = props;
    if (prepare !== undefined) {
      void attempt(label, async () => {
        pending.value = { ...props, description: await prepare() };
      });
    } else if (description === undefined && fields === undefined) void perform(props);
    else pending.value = props;
  };
  const close = () => {
    // Browsers let a page ignore Escape only once.
    if (isRunning.value) return dialog.current?.showModal();
    // A failure may mean that the page shows stale data.
    if (failure.value !== null) refresh();
    [pending.value, failure.value] = [null, null];
  };
  const status =
    failure.value === null ? (
      props.progress
    ) : (
      <p class="problem" role="alert">
        {failure.value}
      </p>
    );
  if (!isAllowed(props.scope ?? "write")) return null;
  const content = pending.value;
  const isBusy = content === null && (isRunning.value || isSpent);
  return (
    <>
      <button
        type="button"
        ref={button}
        class={props.isHarmful ? "action harm" : "action"}
        aria-disabled={isBusy}
        aria-busy={isBusy}
        onClick={press}
      >
        {props.label}
      </button>
      {content === null ? (
        status
      ) : (
        <dialog
          ref={dialog}
          aria-label={content.label}
          onCancel={(event) => isRunning.value && event.preventDefault()}
          onClose={close}
        >
          <CommandForm
            content={content}
            isRunning={isRunning.value}
            status={status}
            onClick={noteClick}
            onConfirm={(form) => perform(content, form)}
          />
        </dialog>
      )}
    </>
  );
}

/** Updates the route synchronously, so that a deleted entry is not loaded again. */
function goTo(parts: readonly string[]): void {
  currentRoute.value = parts;
  location.hash = linkTo(...parts);
}
