/**
 * @module
 * Finds the panels: each pattern has a folder `panels/<id>/` with the three modules that are described here.
 *
 * A demo has two parts, as in `panels/cache-aside/`. `scenario.ts` calls the service and keeps what it sees in signals, and
 * `demo.tsx` gives `defineDemo` a function that turns them into a drawing, a description, buttons and figures. Rules:
 *
 * 1. A demo starts on load. The main button demonstrates the guarantee, and a sentence explains what is happening to someone who
 *    does not know the pattern.
 * 2. A demo claims only what it has checked in this run (`InvariantCheck`). A claim that does not hold is shown in red,
 *    and a state that the service has not reported is shown as unknown.
 * 3. Loops use `context.every`, so that they pause while the page is hidden or idle, and end when the panel is closed.
 * 4. It calls the service only through `context.kv`, uses names that begin with `context.prefix`, and registers their deletion with
 *    `context.addCleanup`. The lock space `console` cannot be deleted, so all pages share it. Any other lasting change asks
 *    first (`Command`).
 * 5. Code that breaks a store is behind `LOCAL_STACK && …`, which leaves it out of a deployment.
 * 6. A drawing has `role="img"` and an `aria-label`, or is hidden from screen readers. Colors come from `style.css`, and are
 *    never the only cue.
 *
 * A data view only declares requests and labels, and the components in `view/data/` do the rest: see `panels/session-store/data.tsx`.
 *
 * A panel's `test/guarantee.ts` presses the main button in a real browser and waits for the claim. Its `test/data.ts`, if there is
 * one, exercises the data view.
 *
 * A hidden or idle tab sends nothing (`app/idle.ts`), except that the two-window lock demo continues until it is idle.
 */
import { useSignal } from "@preact/signals";
import type { ComponentType } from "preact";
import { useEffect } from "preact/hooks";
import type { Client } from "../../../shared/client/index.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import type { DemoContext } from "../demo-runtime/demo-context.ts";

export interface CardProps {
  /** The ids of the stores that are down, such as `node-2`. */
  readonly down: ReadonlySet<string>;
}

/** `card.tsx`: the small drawing on the home page, 160 by 90. */
export interface CardModule {
  readonly Card: ComponentType<CardProps>;
}

export interface DemoProps {
  readonly context: DemoContext;
}

/** `demo.tsx`: shows the pattern in action, using its own data. */
export interface DemoModule {
  readonly Demo: ComponentType<DemoProps>;
  /**
   * Describes the demo's load, and is shown before the demo starts on a deployment. For example: "It writes six keys,
   * 30 requests a second."
   */
  readonly loadNotice: string;
  /** What the demo leaves behind if the API key lacks the scope `admin`, such as "its topic". */
  readonly leavesWithoutAdmin?: string;
  /** The pattern in which the demo also stores data, if it uses a second one. */
  readonly alsoUses?: PatternId;
}

export interface DataProps {
  readonly kv: Client;
  /** The route segments after `#/<pattern>/data/`. */
  readonly at: readonly string[];
}

/** `data.tsx`: lets operators browse and manage the stored data. */
export interface DataModule {
  readonly Data: ComponentType<DataProps>;
}

export const loadCard = (id: PatternId): Promise<CardModule> => import(`../panels/${id}/card.tsx`);
export const loadDemo = (id: PatternId): Promise<DemoModule> => import(`../panels/${id}/demo.tsx`);
export const loadData = (id: PatternId): Promise<DataModule> => import(`../panels/${id}/data.tsx`);

/**
 * Loads a panel's module when it is first shown, and returns null until then. `id` must not change, so give the
 * component a `key`.
 */
export function useModule<Module>(
  load: (id: PatternId) => Promise<Module>,
  id: PatternId,
): Module | null {
  const loaded = useSignal<Module | null>(null);
  useEffect(() => void load(id).then((module) => (loaded.value = module)), []);
  return loaded.value;
}
