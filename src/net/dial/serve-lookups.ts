/** The program of a resolver process. */

/** Tells the single executable, which cannot run a script, to serve lookups. */
export const resolverVariable = 'PROCONSUL_RESOLVER'

export interface LookupQuestion {
  readonly name: string
  readonly hints: number
}

export type LookupAnswer =
  | { readonly name: string; readonly addresses: readonly string[] }
  | { readonly name: string; readonly error: { readonly message: string } }

/** Runs from its source text, so it must not refer to anything else in this module. */
export function serveLookups(): void {
  const { lookup } = process.getBuiltinModule('node:dns')
  const send = (message: LookupAnswer | 'ready'): void => void process.send?.(message, () => {})
  process.title = 'name-resolver'
  // A signal for the agent may go to its whole unit. SIGUSR1 would open a debugger.
  for (const name of ['SIGHUP', 'SIGUSR1']) process.on(name, () => {})
  // A normal exit would wait for the running lookups.
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
  process.on('message', ({ name, hints }: LookupQuestion) => {
    const fail = ({ message, code, errno, syscall }: NodeJS.ErrnoException): void => {
      const error = { message, code, errno, syscall, hostname: name }
      send({ name, error })
    }
    try {
      lookup(name, { all: true, hints }, (error, found) =>
        error ? fail(error) : send({ name, addresses: found.map(({ address }) => address) }),
      )
    } catch (error) {
      fail(error as Error)
    }
  })
  // The first job starts all threads, which the system may refuse.
  process.getBuiltinModule('node:fs').stat('.', () => send('ready'))
}
