/** What `migrate` reports about the proxies and gateways of a Consul cluster. Consul has merged their defaults into them. Pure. */
import { about, type Findings, type Importance } from '../../../archive/finding.ts'
import { emptyProxy, type ServiceProxy } from '../../../records/proxy.ts'
import { onlyLogs, unappliedGuard, unappliedOutboundGuard } from '../entries/unapplied.ts'
import { transparencyFindings } from './transparency-findings.ts'

type Applies = (proxy: ServiceProxy, kind: string, meta: Readonly<Record<string, string>>) => boolean
type Rule = readonly [Importance, text: string, applies: Applies]

const withUpstreams = (proxy: ServiceProxy) => [proxy, ...proxy.upstreams]
const rawJson = /^envoy_(local_cluster|cluster|listener_tracing)_json$/i

const rules: readonly Rule[] = [
  [
    'different',
    'Until their agents run Proconsul, UpstreamConfig reaches only the listed upstreams of these transparent proxies',
    ({ mode }) => mode === 'transparent',
  ],
  [
    'lost',
    "There is no 'connect redirect-traffic' to restore the firewall rules of these transparent proxies after a reboot. Keep Consul's command, or bind the services to loopback and use the rule in docs/mesh/transparent.md",
    ({ mode }, _, meta) => mode === 'transparent' && meta['external-source'] !== 'nomad',
  ],
  [
    'solve',
    "API gateways get listeners and routes only from Proconsul's agents. Replace the agents of these gateways together with the servers",
    (_, kind) => kind === 'api-gateway',
  ],
  [
    'solve',
    'Upstreams in a peer have no instances any more. Name a Datacenter instead in',
    ({ upstreams }) => upstreams.some(({ destinationPeer }) => destinationPeer !== ''),
  ],
  [
    'solve',
    'Servers cannot talk through mesh gateways. Let the servers of all datacenters reach each other directly, with retry_join_wan, and remove -expose-servers from',
    (_, kind, meta) => kind === 'mesh-gateway' && meta['consul-wan-federation'] === '1',
  ],
  [
    'different',
    "Mesh gateways do not route to peers. On Proconsul's agents, they and their callers need Proconsul's servers in both datacenters",
    (_, kind) => kind === 'mesh-gateway',
  ],
  [
    'solve',
    "Proconsul's agents cannot apply Envoy extensions or raw listeners, and refuse the calls instead. Remove these settings, or keep Consul's agents for",
    (proxy, kind) =>
      unappliedGuard(kind, proxy) !== undefined ||
      proxy.upstreams.some((upstream) => unappliedOutboundGuard(proxy, upstream) !== undefined),
  ],
  [
    'lost',
    "On Proconsul's agents, these proxies send no access logs to OpenTelemetry",
    ({ envoyExtensions }) => envoyExtensions.some(onlyLogs),
  ],
  [
    'lost',
    "On Proconsul's agents, these proxies get the usual clusters, and no tracing, instead of their raw Envoy JSON",
    (proxy) =>
      withUpstreams(proxy).some(({ config }) =>
        Object.keys(config).some((key) => rawJson.test(key) && config[key]),
      ),
  ],
  [
    'lost',
    "On Proconsul's agents, these proxies reject callers without mutual TLS",
    ({ mutualTlsMode }) => mutualTlsMode === 'permissive',
  ],
]

export const findings: Findings = (recordsOf, proxies) => [
  ...transparencyFindings(recordsOf, proxies),
  ...ruleFindings(recordsOf, proxies),
]

const ruleFindings: Findings = (_, proxies) =>
  rules.flatMap(([importance, text, applies]) => {
    const concerned = proxies.filter(({ proxy = emptyProxy, kind, meta = {} }) => applies(proxy, kind, meta))
    return about(
      concerned.map(({ id, node }) => `${id} on ${node}`),
      importance,
      text,
    )
  })
