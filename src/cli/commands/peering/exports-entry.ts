/** The config entry `exported-services`, which covers only the namespace `default`. */
import { isDeepStrictEqual } from 'node:util'
import type { ExportedServicesEntry } from '../../../../sdk/src/gen/api.ts'
import { locate } from '../../../../sdk/src/transport/request.ts'
import { ownEntryHeader, primaryDatacenterHeader } from '../../../features/peering/api/export-headers.ts'
import type { AgentApi } from '../../agent-api.ts'
import { compareAndSet, isSameName } from './requests.ts'

type Listed = NonNullable<ExportedServicesEntry['Services']>[number]

export interface EntryInEffect {
  /** A secondary can only withdraw from the entry that it has kept. */
  readonly acceptsAdditions: boolean
}

/**
 * Undefined if the entry does not cover the command's namespace and datacenter. Only the servers know whether they are
 * the primary: a client agent need not have that setting.
 */
export async function entryInEffect(api: AgentApi): Promise<EntryInEffect | undefined> {
  const isInDefault = (): boolean => api.namespace === undefined
  if (!isInDefault()) return undefined
  const { headers } = await api.send('GET /v1/exported-services')
  const isPrimary = !(primaryDatacenterHeader.toLowerCase() in headers)
  // The response may have revealed the agent's default_namespace.
  const applies = isInDefault() && (isPrimary || ownEntryHeader.toLowerCase() in headers)
  return applies ? { acceptsAdditions: isPrimary } : undefined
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
      if (!isSameName(each.Name ?? '', service)) return each
      const Consumers = (each.Consumers ?? []).filter(({ Peer = '' }) => !peers.includes(Peer.toLowerCase()))
      return Consumers.length > 0 ? { ...each, Consumers } : []
    }),
  )
}

function editEntry(api: AgentApi, edit: (services: readonly Listed[]) => Listed[]): Promise<boolean> {
  return compareAndSet(api, locate('PUT /v1/config'), async () => {
    const found = await api.find('GET /v1/config/{kind}/{name}', {
      path: { kind: 'exported-services', name: 'default' },
    })
    const entry = found as ExportedServicesEntry | undefined
    const before = entry?.Services ?? []
    const Services = edit(before)
    if (isDeepStrictEqual(Services, before)) return undefined
    const json: ExportedServicesEntry = { ...entry, Kind: 'exported-services', Name: 'default', Services }
    return { json, cas: entry?.ModifyIndex ?? 0 }
  })
}
