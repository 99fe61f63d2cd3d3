interface NodeProcess<Module> {
  getBuiltinModule(name: string): Module | undefined;
}

/** Loads a built-in module synchronously. In a Worker, this needs Node.js compatibility, which most frameworks turn on. */
export function builtinModule<Module>(name: string): Module | undefined {
  try {
    const process: NodeProcess<Module> | undefined = Reflect.get(globalThis, "process");
    return process?.getBuiltinModule(name);
  } catch {
    // A polyfill of `process` may lack the method, or have one that throws.
    return undefined;
  }
}
