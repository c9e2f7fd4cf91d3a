/** The config entry `exported-services`, which covers only the namespace `default` of the primary datacenter. */
import { isDeepStrictEqual } from 'node:util'
import type { ExportedService } from '../../../../sdk/src/index.ts'
import { primaryDatacenterHeader } from '../../../features/mesh/config-api/routes.ts'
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

/**
 * What the entry exports, or undefined if it does not cover the command's namespace and datacenter.
 *
 * A secondary forwards a write of the entry to the primary, which would then export its own service of that
 * name. Only the servers know whether they are the primary: a client agent need not have that setting.
 */
export async function exportedByEntry(api: AgentApi): Promise<readonly ExportedService[] | undefined> {
  const isInDefault = (): boolean => api.namespace === undefined
  if (!isInDefault()) return undefined
  try {
    const { headers, body } = await api.send('GET', '/v1/exported-services')
    const isSecondary = primaryDatacenterHeader.toLowerCase() in headers
    return isInDefault() && !isSecondary ? (api.read<ExportedService[] | null>(body) ?? []) : undefined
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
