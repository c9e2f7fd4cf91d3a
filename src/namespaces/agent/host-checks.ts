/**
 * The checks of the whole host run once, in `default`. The sync of each other namespace publishes them too,
 * or a host with a full disk would keep its traffic there.
 */
import type { LocalServices } from '../../agent/local/local-services.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { CheckData } from '../../state/records.ts'

export function followHostChecks(host: LocalServices, local: LocalServices): Stop {
  const { changes, removals, checks: own } = local.registrations
  let known: readonly CheckData[] = []
  const update = (): void => {
    const [before, current] = [known, host.registrations.hostChecks()]
    if (current.length === before.length && current.every((check, at) => check === before[at])) return
    known = current
    for (const check of current)
      if (!own.shown.has(check.id)) local.tokens.set('check', check.id, host.tokens.forCheck(check))
    for (const { id } of before.filter((check) => !local.checks().has(check.id))) {
      removals.notify({ kind: 'check', id, serviceId: '' })
      local.tokens.set('check', id, '')
    }
    changes.notify()
  }
  update()
  host.others.add(local)
  return stopAll([host.registrations.changes.add(update), () => host.others.delete(local)])
}
