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
      // On Windows, SIGHUP is no request to reload: the console is closing.
      if (!(name in stopSignals)) source.on(name, run)
    },
  }
}
