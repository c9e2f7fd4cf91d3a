/**
 * Creates the configuration from the given settings: applies defaults, and validates settings that depend on each
 * other.
 */
import { formatAddress, isAnyAddress } from '../base/net/address.ts'
import { labelFault } from '../base/rules/dns-label.ts'
import { firstLevel, newestLevel } from '../base/format-level.ts'
import { metadataFault, metadataPairsMax } from '../base/rules/metadata.ts'
import { isUuid } from '../base/rules/uuid.ts'
import { consulVersion } from '../base/version.ts'
import { settleAudit } from './audit.ts'
import { settleAcl } from './acl.ts'
import { settleAutopilot } from './autopilot.ts'
import { chooseAdvertised, isSocket, oneAddress, readAddresses } from './addresses.ts'
import { notNegative, port, whole } from './bounds.ts'
import { settleChecks } from './checks.ts'
import type { Choices } from './choices.ts'
import type { AgentConfig } from './config.ts'
import { settleDefinitions } from './definitions.ts'
import { settleDns } from './dns.ts'
import { settleGossip } from './gossip.ts'
import { dangersOf } from './exposure.ts'
import type { Host } from './host.ts'
import { settleHttp, settleQueries } from './http.ts'
import { settleJoining } from './joining.ts'
import { settleLimits } from './limits.ts'
import { settleAreaLogLevels, settleLogFile, settleLogLevel, settleSyslog } from './log.ts'
import { settleTelemetry } from './telemetry.ts'
import { settleTls } from './tls.ts'
import { settleWan } from './wan.ts'
import { readWatch, type Watch } from './watches.ts'

/** Adds problems and warnings to `choices`. The result is only valid if there are no problems. */
export function settle(choices: Choices, dev: boolean, host: Host): AgentConfig {
  const server = choices.get('server') ?? dev
  const bindHost = oneAddress(choices, 'bind_addr', host) ?? (dev ? '127.0.0.1' : '0.0.0.0')
  const raftMultiplier = whole(choices, 'performance.raft_multiplier', { usual: 1, least: 1, most: 10 })
  const advertiseHost = settleAdvertised(choices, bindHost, host)
  const [hosts, sockets] = settleListeners(choices, host)
  const httpPort = whole(choices, 'ports.http', { usual: 8500, least: -1, most: 65_535 })
  const httpsPort = whole(choices, 'ports.https', { usual: -1, least: -1, most: 65_535 })
  const http = settleHttp(choices, sockets)
  const config: AgentConfig = {
    ...settleNode(choices, host),
    acl: settleAcl(choices),
    server,
    dev,
    ui: choices.get('ui_config.enabled') ?? (dev || http.uiFolder !== undefined),
    bootstrapExpect: settleBootstrap(choices, dev, server),
    dataDir: settleDataDir(choices, dev),
    bindHost,
    gossipHost: oneAddress(choices, 'serf_lan', host) ?? bindHost,
    advertiseHost,
    advertiseWanHost: settleWanAdvertised(choices, advertiseHost, host),
    translateWanAddrs: choices.get('translate_wan_addrs') ?? false,
    wan: settleWan(choices, host, { server, bindHost }),
    gossip: settleGossip(choices),
    coordinates: !(choices.get('disable_coordinates') ?? false),
    taggedAddresses: settleTagged(choices, host),
    clientHosts: httpPort > 0 ? hosts : [],
    http,
    httpsHosts: httpsPort > 0 ? settleAddresses(choices, 'addresses.https', host) : [],
    tls: settleTls(choices, { server, servesHttps: httpsPort > 0, host }),
    queries: settleQueries(choices),
    checksKeyNames: choices.get('disable_kv_key_validation') === false,
    ports: {
      http: httpPort,
      https: httpsPort,
      server: port(choices, 'ports.server', 8300),
      gossipLan: port(choices, 'ports.serf_lan', 8301),
    },
    ...settleJoining(choices, host, ''),
    rejoinAfterLeave: choices.get('rejoin_after_leave') ?? false,
    leaveOnTerminate: choices.get('leave_on_terminate') ?? !server,
    skipLeaveOnInterrupt: choices.get('skip_leave_on_interrupt') ?? server,
    definitions: settleDefinitions(choices),
    checks: settleChecks(choices),
    watches: settleWatches(choices),
    remoteExec: choices.get('disable_remote_exec') === false,
    autoReload: choices.get('auto_reload_config') ?? false,
    sessionTtlMinMs: notNegative(choices, 'session_ttl_min', 10_000),
    raftMultiplier,
    formatLevel: whole(choices, 'format_level', { usual: newestLevel, least: firstLevel, most: newestLevel }),
    holdMs: notNegative(choices, 'performance.rpc_hold_timeout', 7_000),
    autopilot: settleAutopilot(choices, raftMultiplier),
    dns: settleDns(choices, host, settleAddresses(choices, 'addresses.dns', host)),
    telemetry: settleTelemetry(choices),
    logLevel: settleLogLevel(choices, dev),
    areaLogLevels: settleAreaLogLevels(choices),
    logJson: choices.get('log_json') ?? false,
    logFile: settleLogFile(choices),
    audit: settleAudit(choices),
    syslog: settleSyslog(choices),
    pidFile: choices.get('pid_file') || undefined,
    limits: settleLimits(choices),
  }
  checkPorts(choices, config)
  choices.warnings.push(...dangersOf(config))
  return config
}

function settleNode(
  choices: Choices,
  host: Host,
): Pick<AgentConfig, 'nodeName' | 'nodeId' | 'nodeMeta' | 'datacenter' | 'primaryDatacenter'> {
  const nodeName = choices.get('node_name') || host.name
  if (nodeName === '') choices.problems.push('node_name cannot be empty; set a name with -node')
  const fault = labelFault(nodeName)
  if (fault) choices.warnings.push(`Node name "${nodeName}" ${fault}`)
  const nodeId = choices.get('node_id')?.toLowerCase() || undefined
  if (nodeId !== undefined && !isUuid(nodeId)) {
    choices.problems.push(
      `specified NodeID is invalid: "${nodeId}" is not a UUID; remove -node-id to generate one`,
    )
  }
  const datacenter = datacenterName(choices, 'datacenter') ?? 'dc1'
  const primaryDatacenter =
    datacenterName(choices, 'primary_datacenter') ?? datacenterName(choices, 'acl_datacenter') ?? datacenter
  const nodeMeta = choices.get('node_meta') ?? {}
  checkMeta(choices, nodeMeta)
  const release = { 'consul-network-segment': '', 'consul-version': consulVersion }
  return { nodeName, nodeId, nodeMeta: { ...release, ...nodeMeta }, datacenter, primaryDatacenter }
}

/** The metadata must fit into the gossip tags of this agent. */
const datacenterLengthMax = 128

function datacenterName(
  choices: Choices,
  key: 'datacenter' | 'primary_datacenter' | 'acl_datacenter',
): string | undefined {
  const name = choices.get(key)?.toLowerCase() || undefined
  if (name !== undefined && !/^[a-z0-9_-]+$/.test(name))
    choices.problems.push(`${key} cannot be "${name}". Please use only [a-z0-9-_]`)
  if (name !== undefined && name.length > datacenterLengthMax)
    choices.problems.push(`${key} has ${name.length} characters; at most ${datacenterLengthMax} are allowed`)
  return name
}

function checkMeta(choices: Choices, meta: Readonly<Record<string, string>>): void {
  const pairs = Object.entries(meta)
  if (pairs.length > metadataPairsMax)
    choices.problems.push(`node_meta invalid: ${pairs.length} pairs; at most ${metadataPairsMax} are allowed`)
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault)
      choices.problems.push(`node_meta invalid: Couldn't load metadata pair ('${key}', '${value}'): ${fault}`)
  }
}

function settleBootstrap(choices: Choices, dev: boolean, server: boolean): number {
  const { problems, warnings } = choices
  const expect = choices.get('bootstrap_expect') ?? 0
  const alone = choices.get('bootstrap') || expect === 1
  if (expect < 0) problems.push(`bootstrap_expect cannot be ${expect}. Must be greater than or equal to zero`)
  if (alone && !server) problems.push(`'bootstrap = true' requires 'server = true'; add -server`)
  if (expect <= 1) return alone || (dev && server) ? 1 : 0
  if (dev) problems.push(`'bootstrap_expect > 0' not allowed in dev mode; remove -dev or -bootstrap-expect`)
  else if (!server) problems.push(`'bootstrap_expect > 0' requires 'server = true'; add -server`)
  if (alone)
    problems.push(`'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive; remove one of them`)
  if (expect === 2) {
    warnings.push(
      'bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance; use 3 or 5',
    )
  } else if (expect % 2 === 0) {
    warnings.push(
      `bootstrap_expect is even number: ${expect} servers tolerate no more failures than ${expect - 1}; ` +
        'use an odd number',
    )
  }
  return expect
}

function settleDataDir(choices: Choices, dev: boolean): string | undefined {
  if (dev) return undefined
  const dataDir = choices.get('data_dir') || undefined
  if (dataDir === undefined && !choices.isIncomplete) {
    choices.problems.push(
      'data_dir cannot be empty; set a folder with -data-dir, or use -dev to keep all data in memory',
    )
  }
  return dataDir
}

function settleAdvertised(choices: Choices, bindHost: string, host: Host): string {
  const advertised = oneAddress(choices, 'advertise_addr', host)
  if (advertised !== undefined) {
    if (isAnyAddress(advertised)) choices.problems.push('Advertise address cannot be 0.0.0.0, :: or [::]')
    return advertised
  }
  if (choices.get('advertise_addr') || !isAnyAddress(bindHost)) return bindHost
  const choice = chooseAdvertised(bindHost, host)
  if ('ip' in choice) return choice.ip
  choices.problems.push(choice.problem)
  return bindHost
}

function settleWanAdvertised(choices: Choices, advertiseHost: string, host: Host): string {
  const advertised = oneAddress(choices, 'advertise_addr_wan', host) ?? advertiseHost
  if (advertised !== advertiseHost && isAnyAddress(advertised))
    choices.problems.push('Advertise WAN address cannot be 0.0.0.0, :: or [::]')
  return advertised
}

function settleTagged(choices: Choices, host: Host): AgentConfig['taggedAddresses'] {
  const ipv4 = oneAddress(choices, 'advertise_addr_ipv4', host)
  const ipv6 = oneAddress(choices, 'advertise_addr_ipv6', host)
  return {
    ...(ipv4 !== undefined && { lan_ipv4: ipv4 }),
    ...(ipv6 !== undefined && { lan_ipv6: ipv6 }),
    ...choices.get('tagged_addresses'),
  }
}

/** Addresses and Unix domain sockets for HTTP. */
function settleListeners(choices: Choices, host: Host): [hosts: string[], sockets: string[]] {
  const all = settleHosts(choices, 'addresses.http', host)
  const sockets = all.filter(isSocket).map((socket) => socket.replace(/^unix:(\/\/)?/, ''))
  return [all.filter((each) => !isSocket(each)), sockets]
}

/** For services that do not support Unix domain sockets. */
function settleAddresses(choices: Choices, key: 'addresses.dns' | 'addresses.https', host: Host): string[] {
  const all = settleHosts(choices, key, host)
  if (choices.get(key) && all.some(isSocket)) {
    choices.problems.push(`${key === 'addresses.dns' ? 'DNS' : 'HTTPS'} address cannot be a unix socket`)
  }
  return all.filter((each) => !isSocket(each))
}

/** The addresses of one service: its own setting, or `client_addr`. */
function settleHosts(
  choices: Choices,
  own: 'addresses.http' | 'addresses.https' | 'addresses.dns',
  host: Host,
): readonly string[] {
  const key = choices.get(own) ? own : 'client_addr'
  const text = choices.get(key) || '127.0.0.1'
  const read = readAddresses(text, host)
  const isNowhere = 'ips' in read && read.ips.length === 0
  const found = isNowhere ? { problem: `${text} matches no address on this host` } : read
  if ('ips' in found) return found.ips
  // Errors in the common setting are reported only once.
  if (key === own || own === 'addresses.http') choices.problems.push(`${key}: ${found.problem}`)
  return []
}

function settleWatches(choices: Choices): Watch[] {
  return (choices.get('watches') ?? []).flatMap((block) => {
    try {
      return [readWatch(block)]
    } catch (error) {
      const { type } = block
      choices.problems.push(
        `Failed to parse watch (${JSON.stringify({ type })}): ${(error as Error).message}`,
      )
      return []
    }
  })
}

/** Detects two listeners on the same address here, where the message can name both. */
function checkPorts(choices: Choices, config: AgentConfig): void {
  const { ports, bindHost, gossipHost, clientHosts, httpsHosts, dns, wan } = config
  const taken = new Map<string, string>()
  const { port: dnsPort } = dns
  const listeners: [what: string, host: string, port: number][] = [
    ...(dnsPort === undefined
      ? []
      : dns.hosts.map((host): [string, string, number] => ['DNS', host, dnsPort])),
    ['RPC', bindHost, ports.server],
    ['Serf LAN', gossipHost, ports.gossipLan],
    ...(wan ? [['Serf WAN', wan.bindHost, wan.port] as [string, string, number]] : []),
    ...clientHosts.map((host): [string, string, number] => ['HTTP', host, ports.http]),
    ...httpsHosts.map((host): [string, string, number] => ['HTTPS', host, ports.https]),
  ]
  for (const [what, host, port] of listeners) {
    const address = formatAddress({ host, port })
    const holder = taken.get(address)
    if (holder) choices.problems.push(`${what} address ${address} already configured for ${holder}`)
    taken.set(address, what)
  }
}
