/** The leader removes the silences that have ended. */
import type { Stop } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Tools } from '../../../ports/tools.ts'
import { changeTable } from '../../../state/schema/change-table.ts'
import { silenceKey, silenceTable } from './table.ts'

export interface ExpiryParts extends Pick<Tools, 'clock' | 'log'> {
  readonly registry: Pick<Registry, 'state' | 'write' | 'nowMs'>
}

const lookEveryMs = 1_000
const changesMax = 500

/** Runs no timer while there is no silence. */
export function expireSilences({ registry, clock, log }: ExpiryParts): Stop {
  const all = registry.state.table(silenceTable).all()
  let isStopped = false
  let stopWaiting: Stop = () => {}

  async function removeEnded(): Promise<void> {
    const nowMs = registry.nowMs()
    const ended = all.run().value.filter(({ expiresAt = 0 }) => expiresAt <= nowMs)
    // With `cas`, a silence that was renewed in between stays.
    const changes = ended
      .slice(0, changesMax)
      .map((row) => ({ delete: silenceKey(row), cas: row.modifyIndex }))
    if (changes.length > 0) await registry.write(changeTable(silenceTable, changes))
  }

  function runLater(): void {
    stopWaiting()
    stopWaiting = clock.after(lookEveryMs, () => void run())
  }

  async function run(): Promise<void> {
    await removeEnded().catch((error: unknown) =>
      log.debug('could not remove silences that have ended; retrying', { error: String(error) }),
    )
    if (isStopped) return
    if (all.run().value.length > 0) runLater()
    else stopWaiting = registry.state.watch(all.topics, runLater)
  }

  void run()
  return () => {
    isStopped = true
    stopWaiting()
  }
}
