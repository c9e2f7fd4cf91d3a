/** A state that keeps a history, with a clock that the test sets. */
import type { Ending } from '../../../src/domain/ending.ts'
import type { Entry } from '../../../src/features/history/records.ts'
import { historyEntries, historyTimelines } from '../../../src/features/history/tables.ts'
import type { Timelines } from '../../../src/features/history/timelines.ts'
import type { CheckData, CheckStatus, Command, StateStore } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { newStore } from '../../support/new-store.ts'

export const limitTo = (bytesMax: number): Command => ({ type: 'limit-health-history', bytesMax })

/** The instance `web-1` belongs to the service `web`, and has the check `web-1:http`. */
export function instance(id: string, status: CheckStatus, { node = 'n1', output = '' } = {}): Command {
  const service = aService({ id, name: id.replace(/-.*/, '') })
  const checks = [aCheck({ id: `${id}:http`, serviceId: id, status, output })]
  return { type: 'register', node: aNode({ name: node }), skipNodeUpdate: false, service, checks }
}

export function check(fields: Partial<CheckData>, node = 'n1'): Command {
  const checks = [aCheck(fields)]
  return { type: 'register', node: aNode({ name: node }), skipNodeUpdate: false, service: undefined, checks }
}

/** What every released SDK writes before it deregisters. */
export const sdkDrain = (serviceId: string, node = 'n1'): Command =>
  check(
    {
      id: `_service_maintenance:${serviceId}`,
      serviceId,
      status: 'critical',
      notes: 'the service is shutting down',
    },
    node,
  )

export function removal({ node = 'n1', serviceId = '', checkId = '' }): Command {
  return { type: 'deregister', node, serviceId, checkId }
}

export function crash(
  serviceId = 'web-1',
  ending: Ending = { cause: 'crashed', output: 'killed', exitCode: 137 },
): Command {
  return { type: 'deregister-with-cause', node: 'n1', serviceId, checkId: '', ending }
}

export class HistoryWorld {
  store: StateStore = newStore()
  index = 1
  /** At the beginning of a quarter of an hour. */
  time = 1_800_000_000

  constructor(bytesMax = 1_000_000, level = 4) {
    this.write({ type: 'raise-format-level', level })
    if (bytesMax > 0) this.write(limitTo(bytesMax))
  }

  write(...commands: readonly Command[]): void {
    for (const command of commands) this.store.apply(++this.index, command, this.time)
    this.store.flush()
  }

  get entries(): readonly Entry[] {
    return this.store.store(historyEntries).current().after(0)
  }

  get timelines(): Timelines {
    return this.store.store(historyTimelines).current()
  }

  /** The entries that the commands add, in short. */
  told(...commands: readonly Command[]): string[] {
    const known = this.entries.length
    this.write(...commands)
    return this.entries
      .slice(known)
      .map(({ kind, node, serviceId, checkId, from, to, isInherited }) =>
        [kind, serviceId || node, checkId, `${from}>${to}`, isInherited && 'inherited']
          .filter(Boolean)
          .join(' '),
      )
  }

  restart(): void {
    const store = newStore()
    const restoring = store.restore()
    for (const chunk of this.store.snapshot()) restoring.add(chunk)
    restoring.finish(this.index)
    this.store = store
  }
}
