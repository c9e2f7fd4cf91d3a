/** The config entry `exported-services`, which covers only the namespace `default`. */
import { isDeepStrictEqual } from 'node:util'
import type { ExportedService } from '../../../../sdk/src/index.ts'
import { ownEntryHeader, primaryDatacenterHeader } from '../../../features/peering/api/export-headers.ts'
import type { AgentApi } from '../../agent-api.ts'
import { compareAndSet, isSameName } from './requests.ts'

interface Listed {
  readonly Name: string
  readonly Consumers?: readonly { readonly Peer?: string }[] | null
}

interface Entry {
  readonly Services?: readonly Listed[] | null
  readonly ModifyIndex?: number
}

export interface EntryInEffect {
  /** Servers after 0.10.0 add what the peerings' own lists export. */
  readonly exported: readonly ExportedService[]
  /** A secondary can only withdraw from the entry that it has kept. */
  readonly acceptsAdditions: boolean
}

/**
 * Undefined if the entry does not cover the command's namespace and datacenter.
 *
 * A secondary of 0.10.0 forwards a write of the entry to the primary, which would then export its own service of that
 * name. Only the servers know whether they are the primary: a client agent need not have that setting.
 */
export async function entryInEffect(api: AgentApi): Promise<EntryInEffect | undefined> {
  const isInDefault = (): boolean => api.namespace === undefined
  if (!isInDefault()) return undefined
  try {
    const { headers, body } = await api.send('GET', '/v1/exported-services')
    const isPrimary = !(primaryDatacenterHeader.toLowerCase() in headers)
    const applies = isInDefault() && (isPrimary || ownEntryHeader.toLowerCase() in headers)
    if (!applies) return undefined
    return { exported: api.read<ExportedService[] | null>(body) ?? [], acceptsAdditions: isPrimary }
  } catch (error) {
    // The refusal has revealed the agent's default_namespace.
    if (isInDefault()) throw error
    return undefined
  }
}

export function addToEntry(api: AgentApi, service: string, peers: readonly string[]): Promise<boolean> {
  return editEntry(api, (services) => {
    const found = services.find(({ Name }) => Name === service)
    const before = found?.Consumers ?? []
    const added = peers.filter((peer) => !before.some(({ Peer }) => Peer === peer))
    const after = { ...found, Name: service, Consumers: [...before, ...added.map((Peer) => ({ Peer }))] }
    return found ? services.map((each) => (each === found ? after : each)) : [...services, after]
  })
}

export function removeFromEntry(api: AgentApi, service: string, peers: readonly string[]): Promise<boolean> {
  return editEntry(api, (services) =>
    services.flatMap((each) => {
      if (!isSameName(each.Name, service)) return each
      const Consumers = (each.Consumers ?? []).filter(({ Peer = '' }) => !peers.includes(Peer.toLowerCase()))
      return Consumers.length > 0 ? { ...each, Consumers } : []
    }),
  )
}

function editEntry(api: AgentApi, edit: (services: readonly Listed[]) => Listed[]): Promise<boolean> {
  return compareAndSet(api, '/v1/config', async () => {
    const { status, body } = await api.send('GET', '/v1/config/exported-services/default', { accept: 404 })
    const entry = status === 404 ? {} : api.read<Entry>(body)
    const before = entry.Services ?? []
    const Services = edit(before)
    if (isDeepStrictEqual(Services, before)) return undefined
    const json = { ...entry, Kind: 'exported-services', Name: 'default', Services }
    return { json, cas: entry.ModifyIndex ?? 0 }
  })
}
