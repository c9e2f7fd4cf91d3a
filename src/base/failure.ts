/** The accessor ID of the anonymous token, as in Consul. */
export const anonymousAccessorId = '00000000-0000-0000-0000-000000000002'
/** In denials and in trial mode, all tokens that do not exist count as this one. */
export const unknownAccessorId = 'unknown'

/**
 * All errors that users can cause or encounter. Internal bugs are not listed here; see `invariant`. `status` is
 * the HTTP status, and the text is shown to the caller. Codes never change. Texts may change, except for those that
 * clients of Consul match and those listed in `error-code.ts`.
 */
export const failures = {
  'raft.no-leader': { status: 500, say: () => 'No cluster leader' },
  'raft.not-leader': { status: 500, say: () => 'node is not the leader' },
  /** The write reached Raft and may still take effect, so it must not simply be repeated. */
  'raft.outcome-unknown': {
    status: 500,
    say: () => 'leadership lost while committing log; the write may or may not have been applied',
  },
  /** Only between agents: this attempt had no effect, and the leader cannot tell whether another one had. */
  'raft.stamp-refused': {
    status: 500,
    say: () => 'the leader cannot check whether this write has been applied before',
  },
  'raft.overloaded': {
    status: 429,
    say: (d: { waiting: number }) => `too many writes are pending (${d.waiting}); try again later`,
  },
  'raft.cannot-write': {
    status: 500,
    say: (d: { reason: string }) => `the write was not applied: ${d.reason}`,
  },
  'raft.change-refused': {
    status: 500,
    say: (d: { reason: string }) => `could not change the Raft servers: ${d.reason}`,
  },
  'raft.transfer-failed': {
    status: 500,
    say: (d: { reason: string }) => `could not transfer leadership: ${d.reason}`,
  },
  'raft.restore-refused': {
    status: 400,
    say: (d: { reason: string }) => `could not restore the snapshot: ${d.reason}`,
  },
  'raft.restore-interrupted': {
    status: 500,
    say: (d: { limit: number }) =>
      'the leader changed during the restore, and this agent can only resend archives of up to ' +
      `${d.limit} MiB; restore the snapshot again, which is safe`,
  },
  'raft.log-unusable': {
    status: 500,
    say: (d: { folder: string; reason: string; remedy: string }) =>
      `the Raft log in ${d.folder} cannot be used: ${d.reason}; ${d.remedy}`,
  },
  'raft.identity-lost': {
    status: 500,
    say: (d: { folder: string; reason: string }) =>
      `the Raft log in ${d.folder} is damaged (${d.reason}), and this server no longer knows how it voted; ` +
      'it can only rejoin with a new node ID',
  },
  'raft.diverged': {
    status: 500,
    say: (d: { reason: string }) =>
      `${d.reason}; this server has set its data aside, and is restarting to fetch the leader's`,
  },
  'raft.snapshot-missing': {
    status: 500,
    say: (d: { firstIndex: number }) =>
      `the Raft log starts at entry ${d.firstIndex}, and no intact snapshot covers the entries before it`,
  },
  'raft.snapshot-not-written': {
    status: 500,
    say: (d: { folder: string; reason: string }) =>
      `could not write a snapshot to ${d.folder}: ${d.reason}; requests are served as before, but the Raft log ` +
      'grows until there is enough space',
  },
  'raft.snapshot-not-sent': {
    status: 500,
    say: (d: { server: string; reason: string }) =>
      `server ${d.server} could not receive the snapshot that it needs: ${d.reason}`,
  },
  'snapshot.damaged': {
    status: 400,
    say: (d: { reason: string }) => `the snapshot cannot be used: ${d.reason}`,
  },
  'snapshot.newer': {
    status: 500,
    say: (d: { file: string }) =>
      `the snapshot ${d.file} was written by a newer version of Proconsul; start that version (the file was not changed)`,
  },
  'cluster.too-old': {
    status: 500,
    say: (d: { level: number; current: number; servers: string }) =>
      `this needs format level ${d.level} on all servers, but the cluster has level ${d.current}: ` +
      (d.servers === ''
        ? 'it will rise shortly; try again'
        : `upgrade ${d.servers}, or remove format_level from the configuration there`),
  },
  /** The machine lacks something that the agent needs, such as a directory, a port or a permission. */
  'agent.cannot-start': { status: 500, say: (d: { reason: string }) => d.reason },
  'agent.cannot-leave': {
    status: 409,
    say: (d: { remaining: number; servers: number; needed: number }) =>
      `without this server, only ${d.remaining} of ${d.servers} would remain, but ${d.needed} are needed. ` +
      'To shut the cluster down, stop its agents without leaving (kill, or systemctl stop); they find each ' +
      'other when they restart. To leave anyway: proconsul leave -force',
  },
  'agent.leave-unconfirmed': {
    status: 409,
    say: () =>
      'no leader has confirmed that the cluster can continue without this server, so it keeps running. ' +
      'To leave anyway: proconsul leave -force',
  },
  /** Logged when a signal would make a server leave. An explicit `leave` reports `agent.cannot-leave` instead. */
  'agent.needed': {
    status: 409,
    say: () =>
      'without this server, the others could not tolerate a failure, or no leader has removed it in time; it stays ' +
      'a member and rejoins when it restarts',
  },
  'agent.stopping': { status: 503, say: () => 'the agent is shutting down' },
  'agent.no-servers': { status: 500, say: () => 'No known Consul servers' },
  'link.lost': {
    status: 500,
    say: (d: { address: string }) =>
      `connection to server ${d.address} was lost (EOF); the request may or may not have been carried out`,
  },
  'client.bad-address': {
    status: 400,
    say: (d: { address: string }) =>
      `${d.address} is not the address of an agent; use host:port, http://…, https://… or unix:///path`,
  },
  'client.unreachable': {
    status: 503,
    say: (d: { address: string; reason: string }) => `no answer from an agent at ${d.address}: ${d.reason}`,
  },
  'gossip.cannot-listen': {
    status: 500,
    say: (d: { protocol: string; address: string; reason: string }) =>
      `gossip cannot listen on ${d.address} (${d.protocol}): ${d.reason}`,
  },
  'gossip.cannot-join': {
    status: 500,
    say: (d: { reasons: string }) => `could not join any member: ${d.reasons}`,
  },
  'gossip.bad-keyring': {
    status: 500,
    say: (d: { file: string; reason: string }) =>
      `the keyring ${d.file} cannot be used: ${d.reason}; repair it, or delete it to start again with the ` +
      'configured key',
  },
  'gossip.pool-incomplete': {
    status: 503,
    say: (d: { waitedMs: number }) =>
      `the agent has joined a large pool, but has not received all its members within ${d.waitedMs} ms; ` +
      'try again, or ask a server',
  },
  'gossip.unknown-member': {
    status: 404,
    say: (d: { name: string }) => `agent: No node found with name '${d.name}'`,
  },
  'gossip.tags-too-long': {
    status: 400,
    say: (d: { bytes: number; bytesMax: number }) =>
      `the tags of a member take ${d.bytes} bytes, but at most ${d.bytesMax} are allowed`,
  },
  /** The text up to the colon is Consul's. */
  'gossip.event-too-long': {
    status: 500,
    say: (d: { bytes: number; bytesMax: number; stage: 'before' | 'after' }) =>
      `${d.stage === 'after' ? 'encoded ' : ''}user event exceeds configured limit of ${d.bytesMax} bytes ` +
      `${d.stage} encoding: it takes ${d.bytes}`,
  },
  'gossip.name-taken': {
    status: 409,
    say: (d: { name: string; holder: string }) =>
      `the agent at ${d.holder} is also named ${d.name}, and the other members accept that one; restart this agent with another -node`,
  },
  'gossip.query-refused': {
    status: 500,
    say: (d: { reason: string }) => `could not send the query: ${d.reason}`,
  },
  'pattern.malformed': { status: 400, say: (d: { reason: string }) => d.reason },
  'service.id-ambiguous': { status: 409, say: (d: { reason: string }) => d.reason },
  'service.id-taken': { status: 409, say: (d: { reason: string }) => `cannot register: ${d.reason}` },
  'namespace.unknown': {
    status: 400,
    say: (d: { name: string }) =>
      `Namespace "${d.name}" does not exist; correct the name, or run 'proconsul namespace create -name=${d.name}'`,
  },
  'namespace.conflict': { status: 400, say: (d: { reason: string }) => d.reason },
  'namespace.unsupported': { status: 400, say: (d: { reason: string }) => d.reason },
  'namespace.required': { status: 400, say: (d: { reason: string }) => d.reason },
  'namespace.not-served': { status: 400, say: (d: { reason: string }) => d.reason },
  'namespace.changed': { status: 409, say: (d: { reason: string }) => d.reason },
  'namespace.not-empty': { status: 409, say: (d: { reason: string }) => d.reason },
  'namespace.production': { status: 409, say: (d: { reason: string }) => d.reason },
  'limits.state-quota': { status: 507, say: (d: { reason: string }) => `state quota exceeded: ${d.reason}` },
  'limits.too-costly': { status: 400, say: (d: { reason: string }) => d.reason },
  'limits.rpc-rate': {
    status: 429,
    say: (d: { perSecond: number }) =>
      `RPC rate limit exceeded: this agent sends at most ${d.perSecond} requests per second to servers (limits.rpc_rate)`,
  },
  'limits.server-rate': {
    status: 429,
    say: (d: { kind: string; perSecond: number }) =>
      `rate limit exceeded, try again later or against a different server: this one accepts ${d.perSecond} ` +
      `${d.kind}s per second (limits.request_limits.${d.kind}_rate)`,
  },
  'limits.leader-rate': {
    status: 503,
    say: (d: { kind: string; perSecond: number }) =>
      'rate limit exceeded for operation that can only be performed by the leader, try again later: it accepts ' +
      `${d.perSecond} ${d.kind}s per second (limits.request_limits.${d.kind}_rate)`,
  },
  /** Clients and tools look for these words, up to the colon. */
  'access.denied': {
    status: 403,
    say: (d: { token: string; permission: string; name: string; namespace?: string | undefined }) => {
      const isAnonymous = d.token === anonymousAccessorId
      const who = isAnonymous ? 'anonymous token' : `token with AccessorID '${d.token}'`
      const where = d.name === '' ? '' : ` on ${JSON.stringify(d.name)}`
      const inside = d.namespace === undefined ? '' : ` in namespace ${JSON.stringify(d.namespace)}`
      const hint = isAnonymous
        ? '. The anonymous token is used implicitly when a request does not specify a token.'
        : ''
      return `Permission denied: ${who} lacks permission '${d.permission}'${where}${inside}${hint}`
    },
  },
  'access.changed': {
    status: 409,
    say: (d: { id: string; cas: number }) =>
      `the policy ${d.id} has changed since index ${d.cas}; read it again, and repeat the update`,
  },
  'access.unknown-token': { status: 403, say: () => 'ACL not found' },
  'access.unknown-method': {
    status: 403,
    say: (d: { name: string }) => `ACL not found: auth method ${JSON.stringify(d.name)} not found`,
  },
  'access.not-bootstrapped': {
    status: 403,
    say: () =>
      'ACL system must be bootstrapped before making any requests that require authorization: ACL not found',
  },
  'access.unresolved': {
    status: 503,
    say: () =>
      'the permissions of the token are unknown, because no server that has it can be reached (acl.down_policy)',
  },
  'access.refused': { status: 403, say: (d: { reason: string }) => `Permission denied: ${d.reason}` },
  'api.busy': { status: 429, say: (d: { reason: string }) => `${d.reason}; try again later` },
  /** Consul's agents compare the whole text. */
  'mesh.sign-rate': { status: 429, say: () => 'Rate limit reached, try again later' },
  'mesh.needs-proof': {
    status: 400,
    say: () => 'Vault signs only requests that prove possession of their key; send a CSR',
  },
  'link.timeout': {
    status: 500,
    say: (d: { seconds: number }) =>
      `rpc error making call: the server did not answer within ${d.seconds} s (limits.rpc_client_timeout)`,
  },
  'sync.ticket-void': { status: 409, say: () => 'the leader has voided the ticket of this sync' },
  'sync.name-taken': {
    status: 409,
    say: (d: { node: string }) =>
      `the name ${JSON.stringify(d.node)} belongs to an external node at another address, which has services; give this agent another node_name, or deregister that node`,
  },
  'link.busy': { status: 429, say: (d: { reason: string }) => `${d.reason}; try again` },
  'dc.unknown': { status: 500, say: () => 'No path to datacenter' },
  'dc.unreachable': { status: 500, say: () => 'Remote DC has no server currently reachable' },
  'peering.none': { status: 400, say: () => '?peer cannot be answered: no clusters are peered' },
  'peering.awaited': {
    status: 500,
    say: (d: { peer: string }) => `the peer ${JSON.stringify(d.peer)} has not sent its services yet`,
  },
  'api.blocked': { status: 403, say: (d: { reason: string }) => d.reason },
  'api.disabled': { status: 401, say: (d: { reason: string }) => d.reason },
  'api.internal': {
    status: 500,
    say: () => 'internal error; see the log of the agent that handled the request',
  },
  'api.wrong-method': { status: 405, say: (d: { method: string }) => `method ${d.method} not allowed` },
  'api.bad-request': { status: 400, say: (d: { reason: string }) => d.reason },
  'api.not-found': { status: 404, say: (d: { reason: string }) => d.reason },
  'api.failed': { status: 500, say: (d: { reason: string }) => d.reason },
  'api.cancelled': { status: 499, say: () => 'the client disconnected' },
  'api.too-large': { status: 413, say: (d: { reason: string }) => d.reason },
} as const satisfies Record<string, { status: number; say: (details: never) => string }>

export type FailureCode = keyof typeof failures
type Details<C extends FailureCode> = Parameters<(typeof failures)[C]['say']>

/** Messages quote values, and a private key may have been pasted into any field. The key may be truncated or JSON-escaped. */
const privateKey = /(PRIVATE KEY-----)(?:[\w+/=\s]|\\+[nrt/])+(?:-----END[ A-Z]*-*)?/gi

/** An expected failure. Users see its message, and logs also contain its cause. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly code: FailureCode
  readonly status: number

  constructor(code: FailureCode, status: number, text: string, cause?: unknown) {
    super(text.replace(privateKey, '$1 (hidden)'), cause === undefined ? undefined : { cause })
    this.code = code
    this.status = status
  }
}

/** `throw failure('api.bad-request', { reason: 'Missing key name' })` */
export function failure<C extends FailureCode>(code: C, ...details: Details<C>): RegistryError {
  const entry = failures[code]
  const say = entry.say as (...details: Details<C>) => string
  return new RegistryError(code, entry.status, say(...details))
}

/** The most common failure: status 400 with this text. */
export function badRequest(reason: string): RegistryError {
  return failure('api.bad-request', { reason })
}

export function isFailure(error: unknown, code: FailureCode): error is RegistryError {
  return error instanceof RegistryError && error.code === code
}
