/**
 * Runs one seed of a simulation without stack traces, because capturing those of the simulated errors takes a seventh of
 * the time. If it throws, the seed is replayed with them.
 */
export async function runSeed<Result>(simulate: () => Promise<Result>): Promise<Result> {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return await simulate();
  } catch (error) {
    Error.stackTraceLimit = stackTraceLimit;
    await simulate();
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
