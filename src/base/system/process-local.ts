/**
 * Marks state at the top of a module that belongs to one process. The simulator runs several agents in one, and returns a proxy
 * that forwards to an object for each of them. So read its members at each use, and never while the module loads.
 */
export function processLocal<T extends object>(create: () => T): T {
  return create()
}
