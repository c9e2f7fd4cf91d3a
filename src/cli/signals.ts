import type { System } from '../system/system.ts'
import type { CliEnvironment } from './environment.ts'

/** Gives commands the same signals on every system. */
export function signalsOf(
  source: Pick<NodeJS.EventEmitter, 'on' | 'once'>,
  { stopSignals }: Pick<System, 'stopSignals'>,
  { ignoresHangup = false } = {},
): Pick<CliEnvironment, 'nextStop' | 'onStop' | 'onSignal'> {
  if (ignoresHangup) source.on('SIGHUP', () => {})
  return {
    nextStop: () =>
      new Promise((resolve) => {
        for (const [name, meaning] of Object.entries(stopSignals)) source.once(name, () => resolve(meaning))
      }),
    onStop(run) {
      for (const [name, meaning] of Object.entries(stopSignals)) source.on(name, () => run(meaning))
    },
    onSignal(name, run) {
      if (name === 'SIGHUP' && ignoresHangup) return
      // On Windows, SIGHUP means that the console is closing, not that the agent should reload.
      if (!(name in stopSignals)) source.on(name, run)
    },
  }
}
