/** Runs shutdown handlers before a signal terminates the process. */
const isWindows = process.platform === 'win32'
// Windows reports Ctrl-Break as SIGBREAK, and the closing of the console as SIGHUP.
const names: readonly NodeJS.Signals[] = isWindows ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : ['SIGTERM', 'SIGINT']
const endings = new Set<() => Promise<void>>()

/** Registers a shutdown handler, and returns a function that unregisters it. */
export function onStop(run: () => Promise<void>): () => void {
  if (endings.size === 0) for (const name of names) process.on(name, stop)
  endings.add(run)
  return () => {
    endings.delete(run)
    if (endings.size === 0) for (const name of names) process.off(name, stop)
  }
}

/** Runs the handlers, then lets the signal terminate the process, unless the application handles the signal itself. */
async function stop(name: NodeJS.Signals): Promise<void> {
  const isOurs = process.listenerCount(name) === 1 + passiveListeners()
  // Passive listeners after ours must still find it.
  await Promise.resolve()
  // The next signal terminates the process immediately.
  for (const each of names) process.off(each, stop)
  await Promise.allSettled([...endings].map((run) => run()))
  // Windows cannot send its own signals.
  if (isOurs) process.kill(process.pid, isWindows ? 'SIGTERM' : name)
}

/** The package `signal-exit` terminates the process only if nobody else listens. Its versions 3 and 4 publish their counts here. */
function passiveListeners(): number {
  const emitters = [
    Reflect.get(process, '__signal_exit_emitter__'),
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
  ] as readonly ({ readonly count?: number } | undefined)[]
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0)
}
