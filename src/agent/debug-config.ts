/**
 * The configuration in the field `DebugConfig` of `/v1/agent/self`: under our own names, and under the names and
 * types of Consul. Programs use the latter to find out where an agent listens and what it supports.
 */
import { formatAddress } from '../base/net/address.ts'
import { formatDurationMs } from '../base/duration.ts'
import type { AgentConfig } from '../config/config.ts'
import { withoutSecrets } from '../config/secrets.ts'
import type { TlsRules } from '../config/tls.ts'
import { taggedAddressesOf } from './membership/tagged-addresses.ts'
import { consulVersion } from '../base/version.ts'

type Shown = Readonly<Record<string, unknown>>

export function debugConfigOf(config: AgentConfig, nodeId: string): Shown {
  const shown = withoutSecrets(config) as AgentConfig
  // `TLS` has the same.
  const { tls: _, ...others } = shown
  const ours = Object.entries(others).map(([key, value]) => [
    key.charAt(0).toUpperCase() + key.slice(1),
    value,
  ])
  return {
    ...Object.fromEntries(ours),
    NodeID: nodeId,
    Version: consulVersion,
    ...node(shown),
    ...addresses(shown),
    ...dns(shown),
    ...limits(shown),
    ...joining(shown),
    ...autopilot(shown),
    ...tls(config),
    ...acl(config),
    ...absent,
  }
}

/** Value for the port of a disabled listener. */
const off = -1

/** Features that we do not have, reported as Consul does when they are disabled. */
const absent: Shown = {
  ConnectEnabled: false,
  PeeringEnabled: false,
  // Profiles are a feature of Go programs.
  EnableDebug: false,
  GRPCAddrs: [],
  GRPCPort: off,
  GRPCTLSAddrs: [],
  GRPCTLSPort: off,
}

function node(config: AgentConfig): Shown {
  const { checks, logFile, syslog } = config
  return {
    Bootstrap: config.bootstrapExpect === 1 && !config.dev,
    DataDir: config.dataDir ?? '',
    DevMode: config.dev,
    ServerMode: config.server,
    AutoReloadConfig: config.autoReload,
    DisableCoordinates: !config.coordinates,
    DisableRemoteExec: !config.remoteExec,
    EnableLocalScriptChecks: checks.scripts !== 'none',
    EnableRemoteScriptChecks: checks.scripts === 'all',
    CheckOutputMaxSize: checks.outputBytesMax,
    CheckUpdateInterval: formatDurationMs(checks.outputsEveryMs),
    DiscardCheckOutput: checks.discardOutput,
    LeaveOnTerm: config.leaveOnTerminate,
    SkipLeaveOnInt: config.skipLeaveOnInterrupt,
    PidFile: config.pidFile ?? '',
    Logging: {
      LogLevel: config.logLevel.toUpperCase(),
      LogJSON: config.logJson,
      LogFilePath: logFile?.path ?? '',
      EnableSyslog: syslog !== undefined,
      SyslogFacility: syslog ?? 'LOCAL0',
    },
    UIConfig: {
      Enabled: config.ui,
      ContentPath: config.http.uiPath,
      Dir: config.http.uiFolder ?? '',
      DashboardURLTemplates: config.http.dashboards,
    },
  }
}

function acl({ acl: config, nodeName, datacenter }: AgentConfig): Shown {
  const { enabled, defaultPolicy, downPolicy, cacheMs, tokens, initialManagement } = config
  const hidden = (isSet: boolean): string => (isSet ? 'hidden' : '')
  return {
    ACLsEnabled: enabled,
    ACLResolverSettings: {
      ACLsEnabled: enabled,
      Datacenter: datacenter,
      NodeName: nodeName,
      ACLPolicyTTL: formatDurationMs(cacheMs),
      ACLTokenTTL: formatDurationMs(cacheMs),
      ACLRoleTTL: formatDurationMs(cacheMs),
      ACLDownPolicy: downPolicy,
      ACLDefaultPolicy: defaultPolicy,
    },
    ACLEnableKeyListPolicy: config.enableKeyListPolicy,
    ACLTokenReplication: config.replicatesTokens,
    ACLInitialManagementToken: hidden(initialManagement !== undefined),
    ACLTokens: {
      EnablePersistence: config.persistsTokens,
      ACLDefaultToken: hidden(tokens.default !== undefined),
      ACLAgentToken: hidden(tokens.agent !== undefined),
      ACLAgentRecoveryToken: hidden(tokens.agent_recovery !== undefined),
      ACLReplicationToken: hidden(tokens.replication !== undefined),
      ACLConfigFileRegistrationToken: hidden(tokens.config_file_service_registration !== undefined),
      ACLDNSToken: hidden(tokens.dns !== undefined),
    },
  }
}

const tcp = (host: string, port: number): string => `tcp://${formatAddress({ host, port })}`

function addresses(config: AgentConfig): Shown {
  const { advertiseHost, advertiseWanHost, bindHost, ports, wan, http, gossip } = config
  return {
    BindAddr: bindHost,
    AdvertiseAddrLAN: advertiseHost,
    AdvertiseAddrWAN: advertiseWanHost,
    TaggedAddresses: taggedAddressesOf(config),
    TranslateWANAddrs: config.translateWanAddrs,
    ClientAddrs: config.clientHosts,
    HTTPAddrs: [
      ...config.clientHosts.map((host) => tcp(host, ports.http)),
      ...http.sockets.map((file) => `unix://${file}`),
    ],
    HTTPPort: ports.http,
    HTTPSAddrs: config.httpsHosts.map((host) => tcp(host, ports.https)),
    HTTPSPort: ports.https,
    HTTPBlockEndpoints: http.blockedPaths,
    AllowWriteHTTPFrom: http.writersFrom,
    ServerPort: ports.server,
    RPCBindAddr: tcp(bindHost, ports.server),
    RPCAdvertiseAddr: tcp(advertiseHost, ports.server),
    SerfPortLAN: ports.gossipLan,
    SerfBindAddrLAN: tcp(config.gossipHost, ports.gossipLan),
    SerfAdvertiseAddrLAN: tcp(advertiseHost, ports.gossipLan),
    SerfAllowedCIDRsLAN: gossip.lanNetworks,
    SerfPortWAN: wan?.port ?? off,
    SerfBindAddrWAN: wan ? tcp(wan.bindHost, wan.port) : '',
    SerfAdvertiseAddrWAN: wan ? tcp(advertiseWanHost, wan.port) : '',
    SerfAllowedCIDRsWAN: gossip.wanNetworks,
  }
}

const seconds = (count: number): string => formatDurationMs(count * 1_000)

function dns({ dns: config }: AgentConfig): Shown {
  const { port = off, hosts, soa, serviceTtl } = config
  const listening = port === off ? [] : hosts.map((host) => formatAddress({ host, port }))
  return {
    DNSPort: port,
    DNSAddrs: [...listening.map((at) => `tcp://${at}`), ...listening.map((at) => `udp://${at}`)],
    DNSDomain: `${config.domain}.`,
    DNSAltDomain: config.altDomain === undefined ? '' : `${config.altDomain}.`,
    DNSNodeTTL: seconds(config.nodeTtl),
    DNSServiceTTL: Object.fromEntries(Object.entries(serviceTtl).map(([name, ttl]) => [name, seconds(ttl)])),
    DNSSOA: { Refresh: soa.refresh, Retry: soa.retry, Expire: soa.expire, Minttl: soa.minTtl },
    DNSOnlyPassing: config.onlyPassing,
    DNSARecordLimit: config.aRecordLimit,
    DNSUDPAnswerLimit: config.udpAnswerLimit,
    DNSEnableTruncate: config.enableTruncate,
    DNSDisableCompression: config.disableCompression,
    DNSNodeMetaTXT: config.additionalMeta,
    DNSAllowStale: config.allowStale,
    DNSMaxStale: formatDurationMs(config.maxStaleMs),
    DNSRecursors: config.recursors.map(formatAddress),
    DNSRecursorStrategy: config.recursorStrategy,
    DNSRecursorTimeout: formatDurationMs(config.recursorTimeoutMs),
  }
}

function limits({ limits: config, queries, holdMs, sessionTtlMinMs }: AgentConfig): Shown {
  return {
    KVMaxValueSize: config.kvValueBytesMax,
    TxnMaxReqLen: config.transactionBytesMax,
    HTTPMaxConnsPerClient: config.httpConnectionsPerClient,
    RPCMaxConnsPerClient: config.rpcConnectionsPerClient,
    RPCClientTimeout: formatDurationMs(config.rpcClientMs),
    RPCHoldTimeout: formatDurationMs(holdMs),
    DefaultQueryTime: formatDurationMs(queries.waitMsUsual),
    MaxQueryTime: formatDurationMs(queries.waitMsMax),
    DiscoveryMaxStale: formatDurationMs(queries.discoveryMaxStaleMs),
    SessionTTLMin: formatDurationMs(sessionTtlMinMs),
  }
}

function tls({ tls: config, limits: { httpsHandshakeMs } }: AgentConfig): Shown {
  const { internalRpc, https, forChecks, autoEncrypt } = config
  return {
    TLS: { InternalRPC: tlsRules(internalRpc), HTTPS: tlsRules(https) },
    EnableAgentTLSForChecks: forChecks,
    HTTPSHandshakeTimeout: formatDurationMs(httpsHandshakeMs),
    AutoEncryptTLS: autoEncrypt.tls,
    AutoEncryptAllowTLS: autoEncrypt.allowTls,
    AutoEncryptDNSSAN: autoEncrypt.dnsSan,
    AutoEncryptIPSAN: autoEncrypt.ipSan,
  }
}

function tlsRules(rules: TlsRules): Shown {
  return {
    CAFile: rules.caFile ?? '',
    CAPath: rules.caPath ?? '',
    CertFile: rules.certFile ?? '',
    KeyFile: rules.keyFile ?? '',
    TLSMinVersion: rules.minVersion === 'TLSv1' ? 'TLSv1_0' : rules.minVersion.replace('.', '_'),
    CipherSuites: rules.ciphers?.split(':') ?? [],
    VerifyIncoming: rules.verifyIncoming,
    VerifyOutgoing: rules.verifyOutgoing,
    VerifyServerHostname: rules.verifyServerHostname,
  }
}

function joining({ retryJoin, retryIntervalMs, retryMax, wan }: AgentConfig): Shown {
  return {
    RetryJoinLAN: retryJoin,
    RetryJoinIntervalLAN: formatDurationMs(retryIntervalMs),
    RetryJoinMaxAttemptsLAN: retryMax,
    ...(wan && {
      RetryJoinWAN: wan.retryJoin,
      RetryJoinIntervalWAN: formatDurationMs(wan.retryIntervalMs),
      RetryJoinMaxAttemptsWAN: wan.retryMax,
    }),
  }
}

function autopilot({ autopilot: config }: AgentConfig): Shown {
  return {
    AutopilotCleanupDeadServers: config.cleanupDeadServers,
    AutopilotLastContactThreshold: formatDurationMs(config.lastContactThresholdMs),
    AutopilotMaxTrailingLogs: config.maxTrailingLogs,
    AutopilotMinQuorum: config.minQuorum,
    AutopilotServerStabilizationTime: formatDurationMs(config.serverStabilizationMs),
  }
}
