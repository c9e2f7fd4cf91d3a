/** Creates the entries in `config_entries.bootstrap`. An unusable entry is logged as an error, and the server keeps running. */
import { RegistryError } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { runSteps } from '../../../base/steps.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Tools } from '../../../ports/tools.ts'
import { text } from '../../../records/decode.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { changeEntries } from '../writes/apply.ts'
import { decodeEntry, memberOf } from '../entries/decode.ts'
import { entryLabel, type ConfigEntry } from '../entries/entry.ts'
import { areModesOn, gatewayModesIn } from '../entries/gateway-modes.ts'
import { entriesOf } from '../entries/table.ts'
import { acceptContents, acceptedEntry } from '../entries/validation/validate.ts'
import type { WarningContext } from '../writes/warnings.ts'
import { findWarnings, logWarnings } from '../writes/warned-write.ts'

interface Parts {
  readonly registry: Pick<Registry, 'state' | 'write' | 'datacenters'>
  readonly tools: Pick<Tools, 'log'>
  readonly settings: Pick<WarningContext, 'defaultPolicy' | 'domain'>
}

function warnOf(log: Logger, entry: string, reason: string): void {
  log.warn('an entry in config_entries.bootstrap was NOT created and has NO effect; correct or remove it', {
    entry,
    reason,
  })
}

export async function usableEntries(given: readonly unknown[], log: Logger): Promise<readonly ConfigEntry[]> {
  const usable: ConfigEntry[] = []
  for (const json of given) {
    try {
      usable.push(await acceptContents(acceptedEntry(decodeEntry(json))))
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      warnOf(
        log,
        entryLabel({ kind: text(memberOf(json, 'kind')), name: text(memberOf(json, 'name')) }),
        error.message,
      )
    }
  }
  return usable
}

/** Tries each entry once for each election. */
export function bootstrapEntries(parts: Parts, all: readonly ConfigEntry[]): LeaderTask {
  const { registry, settings, tools } = parts
  const { state } = registry
  let isDone = false
  return {
    purpose: 'create the entries of config_entries.bootstrap',
    async run() {
      if (isDone) return
      const missing = all.filter((entry) => !isStored(state, entry))
      const paused = missing.filter((entry) => hasPausedMode(state, entry))
      for (const entry of paused)
        warnOf(tools.log, entryLabel(entry), 'it has a MeshGateway.Mode, and the modes are not enabled')
      await createMissing(
        parts,
        missing.filter((entry) => !paused.includes(entry)),
      )
      isDone = true
      const created = missing.filter((entry) => isStored(state, entry))
      const around = { state, datacenters: registry.datacenters(), ...settings, mayRead: () => true }
      logWarnings(tools.log, await runSteps(findWarnings(created, around), 1))
    },
  }
}

/** The data of release 0.4.0 lacks these entries, and an upgrade must not reroute traffic. */
const hasPausedMode = (state: Registry['state'], entry: ConfigEntry): boolean =>
  gatewayModesIn(entry).length > 0 && !areModesOn(state)

const isStored = (state: Registry['state'], { kind, name }: ConfigEntry): boolean =>
  entriesOf(state).get(kind, name) !== undefined

/** Writes all entries atomically, so their order does not matter. If that is rejected, writes as many as possible one by one. */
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
