/**
 * Marks module-level state that belongs to one process. The simulator runs several agents in one process, and returns a proxy that
 * forwards to a separate object per agent. Read its members at each use, and never while the module loads.
 */
export function processLocal<T extends object>(create: () => T): T {
  return create()
}
