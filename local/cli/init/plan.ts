/** @module Collects what `init` will write, edit and leave to the user. Nothing touches the disk until the plan is complete. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { diffLines, matchLineEndings } from "../project/config-edit.ts";

interface Edit {
  readonly before: string;
  readonly after: string;
  /** The heading above the diff if the edit is not applied, or null to omit the diff in that case. */
  readonly heading: string | null;
  readonly reasons: readonly string[];
  readonly isRequired: boolean;
}

interface ManualStep {
  readonly text: string;
  readonly isRequired: boolean;
}

export type WrittenPaths = Readonly<Record<"created" | "edited", readonly string[]>>;

/** Paths are relative to the project's folder, with `/`. */
export class Plan {
  readonly folder: string;
  readonly #newFiles = new Map<string, string | Buffer>();
  readonly #edits = new Map<string, Edit>();
  readonly #removals: string[] = [];
  readonly #steps: ManualStep[] = [];

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Returns a file's content with the planned changes applied. */
  read(path: string): string | undefined {
    const planned = this.#edits.get(path)?.after ?? this.#newFiles.get(path)?.toString();
    const full = join(this.folder, path);
    return planned ?? (existsSync(full) ? readFileSync(full, "utf8") : undefined);
  }

  /** Does nothing if the file exists. */
  create(path: string, content: string | Buffer): void {
    if (!existsSync(join(this.folder, path))) this.#newFiles.set(path, content);
  }

  edit(path: string, text: string, options: Partial<Omit<Edit, "before" | "after">> = {}): void {
    const current = this.read(path) ?? "";
    if (text === current) return;
    if (this.#newFiles.has(path)) return void this.#newFiles.set(path, text);
    const previousEdit = this.#edits.get(path);
    const { heading = `Change ${path}:`, reasons = [], isRequired = true } = options;
    this.#edits.set(path, {
      before: previousEdit?.before ?? current,
      after: matchLineEndings(current, text),
      heading: previousEdit?.heading ?? heading,
      reasons: [...new Set([...(previousEdit?.reasons ?? []), ...reasons])],
      isRequired: isRequired || previousEdit?.isRequired === true,
    });
  }

  /** Deletes a generated file that the edits make obsolete, if it exists. */
  remove(path: string): void {
    if (existsSync(join(this.folder, path))) this.#removals.push(path);
  }

  /** Adds a step that the user must do by hand. */
  leave(text: string, { isRequired = true } = {}): void {
    if (!this.#steps.some((one) => one.text === text)) this.#steps.push({ text, isRequired });
  }

  /** The files that `carryOut` creates or changes. */
  writtenPaths(appliesEdits: boolean): WrittenPaths {
    return {
      created: [...this.#newFiles.keys()],
      edited: appliesEdits ? [...this.#edits.keys()] : [],
    };
  }

  /** Writes the files. Returns the paragraphs to print, and whether the Worker needs no further changes. */
  carryOut(appliesEdits: boolean): { readonly paragraphs: string[]; readonly isComplete: boolean } {
    for (const [path, content] of this.#newFiles) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true });
      writeFileSync(join(this.folder, path), content, { flag: "wx" });
    }
    if (appliesEdits)
      for (const [path, { after }] of this.#edits) writeFileSync(join(this.folder, path), after);
    if (appliesEdits) for (const path of this.#removals) rmSync(join(this.folder, path));
    const written = [...this.#newFiles.keys()];
    const diffs = [...this.#edits].flatMap(([path, edit]) => {
      const heading = appliesEdits ? `Changed ${path}:` : edit.heading;
      const reasons = edit.reasons.map((reason) => `Why: ${reason}`);
      return heading === null ? [] : [formatSection(heading, [...diffLines(edit), ...reasons])];
    });
    const pendingChanges = [...this.#steps, ...(appliesEdits ? [] : this.#edits.values())];
    const changes = [
      ...(written.length > 0 ? [formatSection(`Written to ${this.folder}:`, written)] : []),
      ...diffs,
      ...this.#removals.map((path) => `${appliesEdits ? "Deleted" : "Delete"} ${path}.`),
    ];
    return {
      paragraphs: [
        ...(changes.length > 0 ? changes : ["No file was changed."]),
        ...this.#steps.map(({ text }) => text),
      ],
      isComplete: !pendingChanges.some(({ isRequired }) => isRequired),
    };
  }
}

export function formatSection(what: string, lines: readonly string[]): string {
  return `${what}\n${lines.join("\n").replace(/^/gm, "  ")}`;
}
