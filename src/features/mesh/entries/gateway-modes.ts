/** Whether the `MeshGateway` modes `local` and `remote` are in effect in this datacenter. Pure. */
import type { MeshGateway } from '../../../records/proxy.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { Stamped } from '../../../state/records.ts'
import type { TableRef } from '../../../state/schema/table.ts'
import type { EntryData } from './entry.ts'

export type GatewayMode = 'local' | 'remote'

export const isGatewayMode = (mode: string): mode is GatewayMode => mode === 'local' || mode === 'remote'

export interface Pause extends Stamped {
  readonly name: string
}

/** Holds its single record while the modes are off, because release 0.4.0 stored modes without applying them. */
export const pauseTable: TableRef<Pause, never, never> = { name: 'pause of mesh gateways' }
export const pauseKey = 'modes'

export function areModesOn(state: Pick<StateReader, 'table'>): boolean {
  return state.table(pauseTable).rows().size === 0
}

/** Returns the entry's modes that require a mesh gateway. */
export function gatewayModesIn(entry: EntryData): readonly GatewayMode[] {
  if (entry.kind !== 'service-defaults' && entry.kind !== 'proxy-defaults') return []
  const upstreams = entry.kind === 'service-defaults' ? entry.upstreamConfig : undefined
  return gatewayModesOf([entry, upstreams?.defaults, ...(upstreams?.overrides ?? [])])
}

export function gatewayModesOf(
  all: readonly ({ readonly meshGateway: MeshGateway } | undefined)[],
): readonly GatewayMode[] {
  return all.map((each) => each?.meshGateway.mode ?? '').filter(isGatewayMode)
}
