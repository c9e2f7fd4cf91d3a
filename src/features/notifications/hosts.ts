/** An agent is a node in each namespace that it uses, but its host fails only once. Pure. */
import { isExternalNode } from '../../state/catalog/agent-nodes.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { StateReader } from '../../state/index.ts'
import type { Timeline } from '../history/records.ts'
import { isFlapping } from '../history/states.ts'
import { historyTimelines } from '../history/tables.ts'
import { isFailing } from './failures.ts'
import { failureKey, isOfNode, isWhole, withoutNamespace, type Failure } from './records.ts'

/** A host returns in each namespace separately, once its inventory has arrived there. */
const lagSeconds = 30

function hostOf(root: StateReader, { node }: Failure): Timeline | undefined {
  return root.catalog.check(node, serfHealth) && root.store(historyTimelines).current().on(node)?.get('')
}

function failsInDefault(root: StateReader, row: Failure): boolean {
  const host = hostOf(root, row)
  if (!host) return false
  return isWhole(row, 'flapping')
    ? isFlapping(host)
    : host.checks.some((each) => each.id === row.checkId && isFailing(each))
}

/** Whether `default` has the same failure, or has just had it. A downgraded agent, for example, fails only elsewhere. */
export function isOfHost(root: StateReader, state: StateReader, row: Failure, nowMs: number): boolean {
  if (!isOfNode(row) || isExternalNode(state.catalog, row.node, root.catalog)) return false
  const changedAt = hostOf(root, row)?.checks.find(({ id }) => id === row.checkId)?.since ?? -Infinity
  return failsInDefault(root, row) || nowMs / 1_000 < changedAt + lagSeconds
}

interface Known {
  readonly root: StateReader
  readonly announced: readonly Failure[]
  readonly isSilenced: (row: Failure) => boolean
}

/**
 * Keeps one row for each check of a host itself, and all rows of its instances. `rows` begin with `default`,
 * so another namespace reports the host only if the watch does not select it there.
 */
export function oncePerHost(
  rows: readonly Failure[],
  { root, announced, isSilenced }: Known,
): readonly Failure[] {
  if (!rows.some((row) => row.isOfHost)) return rows
  const isHostItself = (row: Failure): boolean =>
    row.serviceId === '' && (row.isOfHost ?? row.namespace === undefined)
  const hostKey = (row: Failure): string => failureKey(withoutNamespace(row))
  const open = new Set(announced.filter(({ serviceId }) => serviceId === '').map(failureKey))
  const reported = new Set(announced.filter(isHostItself).map(hostKey))
  return rows.filter((row) => {
    if (!isHostItself(row) || open.has(failureKey(row))) return true
    if (row.isOfHost && (reported.has(hostKey(row)) || isSilenced(row) || !failsInDefault(root, row)))
      return false
    reported.add(hostKey(row))
    return true
  })
}
