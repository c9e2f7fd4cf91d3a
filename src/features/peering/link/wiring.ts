/** Puts the parts of this directory together. Nothing else here sees the ports of the server. */
import { lookup } from '../../../net/dial/lookup.ts'
import { isAnyAddress } from '../../../base/address.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { Refusals } from '../../../rpc/refusals.ts'
import type { ServerPorts } from '../../feature.ts'
import { placeOf } from '../core/entry-in-effect.ts'
import { peeringSettings } from '../settings.ts'
import type { DialerRole } from '../state/peerings.ts'
import { Diagnosis } from './conditions.ts'
import { measurePeerings } from './gauges.ts'
import { Hub, type ServedNamespace } from './hub.ts'
import type { Link } from './link.ts'
import { Links } from './links.ts'
import { commonAgentsOf } from './pairs.ts'
import { importQuota } from './quota.ts'
import type { SessionPorts } from './session.ts'
import { PeeringStore } from './store.ts'

export interface NamespaceLinks extends ServedNamespace {
  readonly peerings: PeeringStore
  readonly links: Links
  readonly diagnosis: Diagnosis
}

/** The ports are those of `default`. */
export function openHub({ config, namespaces, conditions, tools }: ServerPorts): Hub {
  const { isEnabled, host, port } = settingsOf(config, peeringSettings)
  const hub = new Hub({
    isEnabled,
    address: { host: host ?? config.bindHost, port },
    ownHost: host === undefined || isAnyAddress(host) ? undefined : host,
    wanHost: config.advertiseWanHost === config.advertiseHost ? undefined : config.advertiseWanHost,
    namespaces,
    clock: tools.clock,
    refusals: new Refusals(tools.log, 'the peering port'),
  })
  conditions.add(() => hub.conditions())
  measurePeerings(tools.metrics, hub.served)
  return hub
}

export function openLinks(
  { config, registry, namespaces, replicator, tools: { clock, log } }: ServerPorts,
  hub: Pick<Hub, 'isEnabled' | 'addresses' | 'leaderAddresses'>,
): NamespaceLinks {
  const peerings = new PeeringStore({ registry, place: placeOf(registry.namespace, !replicator) })
  const domains = [config.dns.domain, config.dns.altDomain].flatMap((each) => each || [])
  const sessionPorts: SessionPorts = {
    registry,
    clock,
    quota: importQuota(registry, namespaces),
    domains: domains.toSorted((a, b) => b.length - a.length),
    commonAgentsOf: (peering) => commonAgentsOf(namespaces, registry.state, peering),
    exportsOf: (peer) => peerings.exportsOf(peer),
    serverAddresses: () => hub.addresses(),
  }
  const keepDialing = async (link: Link, role: DialerRole): Promise<void> => {
    const [{ Dialer }, { connect }, { Session }] = await Promise.all([
      import('./dialer.ts'),
      import('./connect.ts'),
      import('./session.ts'),
    ])
    await new Dialer({
      link,
      role,
      registry,
      clock,
      connect,
      lookup,
      leaderAddresses: () => hub.leaderAddresses(),
      newStream: (channel, address) => new Session({ link, channel, address }, sessionPorts),
    }).run()
  }
  const dial = hub.isEnabled
    ? (link: Link, role: DialerRole): void => void keepDialing(link, role)
    : undefined
  const links = new Links({ peerings, registry, namespaces, clock, log, dial })
  const diagnosis = new Diagnosis({ peerings, links, registry, isEnabled: hub.isEnabled })
  return { registry, peerings, links, diagnosis, sessionPorts }
}
