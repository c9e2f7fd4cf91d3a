/** What a seed decides before its run: the settings, a few kinds of operations, and the steps. */
import { Dice } from '../model/run/dice.ts'
import { testBusyServers, testLargePools, testNamespace, testPeering } from '../support/test-namespace.ts'
import { firewallOperations } from './operations/firewall.ts'
import { operations, type OperationName, type Parameters } from './operations/operations.ts'
import { releaseOperations } from './operations/releases.ts'
import { slowLinkOperations } from './operations/slow-link.ts'
import { drawLateSettings, drawSettings, type Settings } from './settings.ts'

/** A step begins at its time, whatever the others do, and does nothing if it is impossible then. So any step can be left out. */
export type Step = Parameters & { readonly atMs: number }

export interface Plan {
  /** It also decides what the readers ask, and all timing. */
  readonly seed: number
  readonly settings: Settings
  readonly steps: readonly Step[]
}

/** These are drawn after all others, so that seeds keep their steps. */
const drawnLast = { ...releaseOperations, ...slowLinkOperations, ...firewallOperations }
const names = Object.keys(operations).filter((name) => !(name in drawnLast)) as OperationName[]
const [faults, routines] = [true, false].map((isFault) =>
  names.filter((name) => operations[name].isFault === isFault),
) as [OperationName[], OperationName[]]

/** `receipts` replaces the drawn `writeReceipts`. */
export function planOf(seed: number, receipts?: number): Plan {
  const dice = new Dice(seed)
  // Few kinds make each of their pairs likely.
  const kinds = {
    faults: dice.some(faults, dice.pick([1, 2, 2, 3, 4])),
    routines: dice.some(routines, dice.pick([2, 3, 5])),
  }
  const needs = [...kinds.faults, ...kinds.routines].map((name) => operations[name].needs)
  const settings = Object.assign(drawSettings(dice), ...needs) as Settings
  const steps: Step[] = []
  const add = (type: OperationName, atMs: number): void =>
    void steps.push({ type, atMs, ...operations[type].draw(dice, settings) } as Step)
  if (settings.hasSecondDatacenter) add('found-datacenter', dice.pick([0, 0, 30_000]))
  let atMs = 0
  for (let count = dice.pick([8, 12, 18]); count > 0; count--) {
    atMs += dice.pick([0, 300, 2_000, 5_000, 10_000, 20_000, 40_000]) + dice.pick([0, 7, 130, 610])
    add(dice.pick(dice.chance(0.45) ? kinds.faults : kinds.routines), atMs)
  }
  const mayAdd = (type: OperationName): void => {
    if (dice.chance(0.5)) add(type, Math.round(atMs * dice.pick([0, 0.2, 0.4, 0.6, 0.8])))
  }
  // These are so common in real clusters that they should meet every other kind.
  if (settings.servers > 1) mayAdd('fail-over')
  if (settings.database !== 'none')
    for (const type of ['switch-over', 'freeze-member', 'reload'] as const) mayAdd(type)
  Object.assign(settings, drawLateSettings(dice, settings), receipts && { writeReceipts: receipts })
  if (settings.oldRelease !== 'none')
    for (const type of ['downgrade', 'finish-upgrade'] as const) mayAdd(type)
  if (settings.servers > 1 && dice.chance(0.4)) mayAdd('slow-link')
  if (dice.chance(0.4)) mayAdd('block-server-port')
  const plan = inNamespace(
    { seed, settings, steps: steps.toSorted((a, b) => a.atMs - b.atMs) },
    testNamespace,
  )
  const peered = testPeering ? withPeers(plan) : plan
  const busy = testBusyServers ? withBusyServers(peered) : peered
  return testLargePools ? withLargePools(busy) : busy
}

/** With only two client agents, a short answer would lack nobody. */
export const withLargePools = (plan: Plan): Plan => ({
  ...plan,
  settings: { ...plan.settings, hasLargePools: true, idleClients: 3 },
})

/** Each change brings a confirmation, so frequent writes would hide the interval. */
export const withBusyServers = (plan: Plan): Plan => ({
  ...plan,
  settings: { ...plan.settings, hasBusyServers: true, writeEveryMs: 20_000 },
})

export function withPeers(plan: Plan): Plan {
  return { ...plan, settings: { ...plan.settings, isPeered: true } }
}

export function inNamespace(plan: Plan, namespace: string | undefined): Plan {
  if (!namespace) return plan
  return { ...plan, settings: { ...plan.settings, namespace } }
}
