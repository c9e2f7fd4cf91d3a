/** What operations have in common. */
import type { Dice } from '../../model/run/dice.ts'
import type { Target } from '../cluster/cluster.ts'
import type { Host } from '../cluster/host.ts'
import type { Undo } from '../host/world.ts'
import type { Run } from '../run.ts'
import type { Settings } from '../settings.ts'
import type { Disruption, Health, Subject } from '../truth/disruptions.ts'

/** Adds a line to the story. An operation that tells nothing has had no effect. */
export type Tell = (text: string, ...hosts: Host[]) => void

export interface Operation<Own extends object> {
  /** A run has a few kinds of faults, and a few kinds of routine work. */
  readonly isFault: boolean
  /** A plan with this operation has these settings. */
  readonly needs?: Partial<Settings>
  draw(dice: Dice, settings: Settings): Own
  /** Resolves when the fault is over, or the work is done. */
  perform(run: Run, parameters: Own, tell: Tell): Promise<void>
}

type Parts<Own extends object> = Omit<Operation<Own>, 'isFault'>
export const fault = <Own extends object>(parts: Parts<Own>): Operation<Own> => ({ ...parts, isFault: true })
export const routine = <Own extends object>(parts: Parts<Own>): Operation<Own> => ({
  ...parts,
  isFault: false,
})

/** Around the timers of elections, gossip, sessions, conditions and the periodic passes. */
export const drawDuration = (dice: Dice): number =>
  (dice.pick([200, 2_000, 8_000, 25_000, 50_000, 70_000]) * dice.pick([0.9, 1, 1.1, 1.3])) | 0

export const drawClient = (dice: Dice): Target => dice.pick(['a', 'b'])
export const drawServer = (dice: Dice): Target =>
  dice.pick(['leader', 'leader', 'follower', 'first-server', 'last-server'])

export function drawTarget(dice: Dice, { hasSecondDatacenter }: Settings): Target {
  if (hasSecondDatacenter && dice.chance(0.2)) return 'west'
  return dice.chance(0.55) ? drawServer(dice) : drawClient(dice)
}

export const drawHostFault = (dice: Dice, settings: Settings): { host: Target; forMs: number } => ({
  host: drawTarget(dice, settings),
  forMs: drawDuration(dice),
})

export const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`

export const listOf = (hosts: readonly Host[]): string => hosts.map(({ name }) => name).join(', ')

/** What the catalog may say of the instances of a host that gossip loses. A silence of under a second goes unnoticed. */
export function whileSilent({ settings }: Run, forMs = Infinity): Health[] {
  if (forMs < 1_000) return []
  return settings.forgetsQuickly ? ['failing', 'absent'] : ['failing']
}

/** An agent that starts joins, catches up and runs its checks within this time. */
export const startMs = 10_000
/** Gossip tries to reach failed members every 30 s. */
export const reconnectMs = 35_000

/** Keeps up some faults for a time, and notes what they excuse. */
export async function sustain(
  run: Run,
  subjects: readonly Subject[],
  disruption: Disruption,
  forMs: number,
  ...undos: Undo[]
): Promise<void> {
  const end = run.disruptions.begin(subjects, disruption)
  await run.world.sleep(forMs)
  for (const undo of [...undos, end]) undo()
}

/** Does nothing if another operation controls one of these agents. */
export async function control(
  hosts: readonly (Host | undefined)[],
  work: (...hosts: Host[]) => Promise<void>,
): Promise<void> {
  const free = hosts
    .filter((host) => host !== undefined)
    .filter(({ isBusy, isRetired }) => !isBusy && !isRetired)
  if (free.length === 0 || free.length < hosts.length) return
  for (const host of free) host.isBusy = true
  await work(...free)
  for (const host of free) host.isBusy = false
}
