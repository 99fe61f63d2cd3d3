/**
 * @module
 * Finds the panels: each pattern has a folder `panels/<id>/` with the three modules that are described here.
 */
import { useSignal } from "@preact/signals";
import type { ComponentType } from "preact";
import { useEffect } from "preact/hooks";
import type { Client } from "../../../shared/client/index.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import type { Stage } from "../demo-runtime/demo-context.ts";

export interface CardProps {
  /** Ids of the stores that do not work, such as `node-2`. */
  readonly down: ReadonlySet<string>;
}

/** `card.tsx`: the small drawing on the first page, 160 by 90. */
export interface CardModule {
  readonly Card: ComponentType<CardProps>;
}

export interface DemoProps {
  readonly stage: Stage;
}

/** `demo.tsx`: shows the pattern at work, on data of its own. */
export interface DemoModule {
  readonly Demo: ComponentType<DemoProps>;
  /** What it does to a deployment, before somebody starts it there: "It writes six keys, 30 requests a second." */
  readonly effort: string;
}

export interface DataProps {
  readonly kv: Client;
  /** What the address says behind `#/<pattern>/data/`. */
  readonly at: readonly string[];
}

/** `data.tsx`: for operators, what the service stores, and what one can do about it. */
export interface DataModule {
  readonly Data: ComponentType<DataProps>;
}

export const loadCard = (id: PatternId): Promise<CardModule> => import(`../panels/${id}/card.tsx`);
export const loadDemo = (id: PatternId): Promise<DemoModule> => import(`../panels/${id}/demo.tsx`);
export const loadData = (id: PatternId): Promise<DataModule> => import(`../panels/${id}/data.tsx`);

/** Loads a module of a panel when it is first shown. Null until then. `id` must not change: give the component a `key`. */
export function useModule<Module>(
  load: (id: PatternId) => Promise<Module>,
  id: PatternId,
): Module | null {
  const loaded = useSignal<Module | null>(null);
  useEffect(() => void load(id).then((module) => (loaded.value = module)), []);
  return loaded.value;
}
