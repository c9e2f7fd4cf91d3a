/** Creates the entries of `config_entries.bootstrap`. One that cannot be used is an error in the log, and the server runs on. */
import { RegistryError } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { runSteps } from '../../../base/steps.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Tools } from '../../../ports/tools.ts'
import { text } from '../../../records/decode.ts'
import { onChange } from '../../../server/leader/passes.ts'
import { leaderMoved } from '../../../server/registry.ts'
import { formatLevelTopic } from '../../../state/index.ts'
import { changeEntries, entriesLevel } from './apply.ts'
import { decodeEntry, memberOf } from './decode.ts'
import { entryLabel, type ConfigEntry } from './entry.ts'
import { entriesOf } from './table.ts'
import { acceptedEntry } from './validation/validate.ts'
import type { Surroundings } from './validation/warnings.ts'
import { findWarnings, logWarnings } from './warned-write.ts'

const retryMs = 5_000

interface Parts {
  readonly registry: Pick<Registry, 'state' | 'write' | 'datacenters'>
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly settings: Pick<Surroundings, 'defaultPolicy' | 'domain'>
}

function warnOf(log: Logger, entry: string, reason: string): void {
  log.warn('an entry of config_entries.bootstrap is NOT created, and has NO effect; correct or remove it', {
    entry,
    reason,
  })
}

export function usableEntries(given: readonly unknown[], log: Logger): readonly ConfigEntry[] {
  return given.flatMap((json) => {
    try {
      return acceptedEntry(decodeEntry(json))
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      warnOf(
        log,
        entryLabel({ kind: text(memberOf(json, 'kind')), name: text(memberOf(json, 'name')) }),
        error.message,
      )
      return []
    }
  })
}

/** Runs once for each election, as soon as all servers know entries. */
export function bootstrapEntries(parts: Parts, entries: readonly ConfigEntry[]): Stop {
  const { state } = parts.registry
  const { clock, log } = parts.tools
  let isOver = false
  let cancelTimer: Stop = () => {}
  const schedule = (delayMs: number): void => {
    cancelTimer()
    if (!isOver) cancelTimer = clock.after(delayMs, () => void run())
  }
  const run = async (): Promise<void> => {
    if (state.formatLevel < entriesLevel) return
    try {
      const missing = entries.filter((entry) => !isStored(state, entry))
      await createMissing(parts, entries)
      isOver = true
      const created = missing.filter((entry) => isStored(state, entry))
      const around = {
        state,
        datacenters: parts.registry.datacenters(),
        ...parts.settings,
        mayRead: () => true,
      }
      logWarnings(log, await runSteps(findWarnings(created, around), 1))
    } catch (error) {
      if (!isOver && !leaderMoved(error))
        log.warn('could not create the entries of config_entries.bootstrap; retrying', {
          error: String(error),
        })
      schedule(retryMs)
    }
  }
  schedule(0)
  return stopAll([
    onChange(state, [formatLevelTopic], () => schedule(0)),
    () => {
      isOver = true
      cancelTimer()
    },
  ])
}

const isStored = (state: Registry['state'], { kind, name }: ConfigEntry): boolean =>
  entriesOf(state).get(kind, name) !== undefined

/** All in one step, so their order does not matter. If that is refused, as many as possible one by one. */
async function createMissing({ registry, tools }: Parts, entries: readonly ConfigEntry[]): Promise<void> {
  const refusalOf = async (some: readonly ConfigEntry[]): Promise<string | undefined> => {
    const { result } = await registry.write(changeEntries(some.map((put) => ({ put, cas: 0 }))))
    return 'refused' in result ? result.refused : result.done ? undefined : 'it exists'
  }
  const missing = (): readonly ConfigEntry[] => entries.filter((entry) => !isStored(registry.state, entry))
  if (missing().length === 0 || (await refusalOf(missing())) === undefined) return
  const reasons = new Map<ConfigEntry, string | undefined>()
  for (let before = Infinity; missing().length < before;) {
    before = missing().length
    for (const entry of missing()) reasons.set(entry, await refusalOf([entry]))
  }
  for (const entry of missing()) warnOf(tools.log, entryLabel(entry), reasons.get(entry) ?? 'it was deleted')
}
