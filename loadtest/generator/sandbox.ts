/**
 * @module
 * Evaluates k6 scripts in a JavaScript context that has none of Node's globals or modules.
 *
 * Each evaluation gives the script fresh module variables, as in k6. The modules that it imports are evaluated only once,
 * because compiling them again costs about as much CPU time as a short load. They must therefore hold no state.
 */
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { constants, createContext, type Module, SourceTextModule, SyntheticModule } from "node:vm";
import { createK6Modules, type Host, strict, unsupported } from "./k6-modules.ts";
import type { Job } from "./messages.ts";

/** Globals that every V8 context has, but k6 lacks. */
const V8_GLOBALS = ["Atomics", "Intl", "SharedArrayBuffer", "WebAssembly"];

export interface SandboxHost extends Host {
  /** Returns the JavaScript of a module. */
  read(url: string): string;
  print(line: string): void;
}

/** Returns a function that evaluates a script, and returns its exports. */
export function createSandbox(host: SandboxHost): (job: Job) => Promise<object> {
  let scriptUrl = "";
  // Without this option, every access to a global such as `Math` would go through a slow interceptor.
  const context = createContext(constants.DONT_CONTEXTIFY);
  for (const name of V8_GLOBALS) delete context[name];
  const print = (line: unknown) => host.print(String(line));
  Object.assign(context, {
    console: strict("console", { log: print, warn: print }),
    open(file: string, mode?: string) {
      if (mode !== undefined) throw unsupported("opening a binary file");
      const url = file.startsWith("/") ? pathToFileURL(file) : new URL(file, scriptUrl);
      return readFileSync(url, "utf8");
    },
  });
  const k6Modules = createK6Modules(host);
  const modules = new Map<string, Module>();

  function createModule(identifier: string): Module {
    if (identifier.startsWith("file:")) {
      return new SourceTextModule(host.read(identifier), {
        context,
        identifier,
        initializeImportMeta(meta) {
          meta.resolve = (specifier) => new URL(specifier, identifier).href;
        },
      });
    }
    const members = k6Modules[identifier];
    if (members === undefined) throw unsupported(`the module ${identifier}`);
    const module: SyntheticModule = new SyntheticModule(
      Object.keys(members),
      () => {
        for (const [name, value] of Object.entries(members)) module.setExport(name, value);
      },
      { context, identifier },
    );
    return module;
  }

  function getModule(identifier: string): Module {
    const module = modules.get(identifier) ?? createModule(identifier);
    modules.set(identifier, module);
    return module;
  }

  return async ({ path, env }) => {
    scriptUrl = pathToFileURL(path).href;
    context["__ENV"] = { ...env };
    const script = createModule(scriptUrl);
    await script.link((specifier, { identifier }) =>
      getModule(/^\.{0,2}\//.test(specifier) ? new URL(specifier, identifier).href : specifier),
    );
    await script.evaluate();
    return script.namespace;
  };
}
