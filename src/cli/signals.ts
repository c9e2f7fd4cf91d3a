import type { System } from '../base/system/system.ts'
import type { CliEnvironment } from './environment.ts'

/** Gives commands the same signals on every system. */
export function signalsOf(
  source: Pick<NodeJS.EventEmitter, 'on' | 'once'>,
  { stopSignals }: Pick<System, 'stopSignals'>,
): Pick<CliEnvironment, 'nextStop' | 'onSignal'> {
  return {
    nextStop: () =>
      new Promise((resolve) => {
        for (const [name, meaning] of Object.entries(stopSignals)) source.once(name, () => resolve(meaning))
      }),
    onSignal(name, run) {
      // On Windows, SIGHUP means that the console is closing, not that the agent should reload.
      if (!(name in stopSignals)) source.on(name, run)
    },
  }
}
