import type { FailureCode } from '../src/base/failure.ts'

/** How users can resolve each error, for `docs/errors.md`. */
export const remedies: Readonly<Record<FailureCode, string>> = {
  'raft.no-leader':
    'Nothing was changed; retry. If the error persists, [most servers are down](recovery.md#losing-the-majority).',
  'raft.not-leader': 'Nothing was changed; retry.',
  'raft.outcome-unknown':
    'The write [can still take effect later](failover.md#when-the-outcome-is-unknown). Use `?cas`, which is safe to repeat and cannot overwrite a later write.',
  'raft.stamp-refused': 'None. The agent that sent the write handles this, and applications never see it.',
  'sync.ticket-void': 'None. The agent fetches a new ticket, and applications never see this.',
  'sync.name-taken':
    'Give the agent another `node_name`, or deregister the external node. Applications never see this.',
  'raft.overloaded': 'Reduce the write rate, or find the slow disk.',
  'raft.cannot-write':
    "Nothing was changed. Check the servers' disks and the network between them; writes resume automatically.",
  'raft.change-refused': 'No action needed; the leader retries.',
  'raft.transfer-failed': 'Check with `operator raft list-peers` which servers are voters, then retry.',
  'raft.restore-refused': 'Use another snapshot. Nothing was changed.',
  'raft.restore-interrupted':
    'Restore the snapshot again. `proconsul snapshot restore` does this automatically.',
  'raft.log-unusable':
    'Follow the message, and see [damaged files](recovery.md#damaged-files). Keep the data directory, which may be the only copy.',
  'raft.identity-lost':
    'The agent generates a new ID automatically. If `node_id` is set, change it or remove the setting, then start again.',
  'raft.diverged':
    'The server repairs itself. Its old files may hold [writes that the cluster lacks](recovery.md#diverged-servers).',
  'raft.snapshot-missing':
    'The only server has lost data; restore its data directory or a snapshot from a backup.',
  'raft.snapshot-not-written':
    'Free up space on the disk that holds the data directory. The next snapshot follows automatically.',
  'raft.snapshot-not-sent':
    "No action needed; the leader retries. If the error persists, check that server's log.",
  'snapshot.damaged': 'Use another snapshot. Nothing was changed.',
  'snapshot.newer': 'Start the newer release again; see [upgrading](upgrading.md).',
  'cluster.too-old': '[Upgrade](upgrading.md) the servers in the message.',
  'agent.cannot-start': 'Follow the message, then start the agent again.',
  'agent.cannot-leave':
    'Start the other servers first. To shut down the whole cluster, [stop the agents](operating.md#starting-and-stopping) instead.',
  'agent.leave-unconfirmed': 'Check that the cluster [has a leader](recovery.md#no-leader), and try again.',
  'agent.needed':
    'No action needed. If the server will not come back, [remove it](operating.md#removing-a-server).',
  'agent.stopping': 'Use another agent.',
  'agent.no-servers': 'This client cannot reach a server. Compare `proconsul members` here and on a server.',
  'link.lost':
    'The connection to the server broke during the request. A write [can still take effect later](failover.md#when-the-outcome-is-unknown), so use `?cas`.',
  'client.bad-address': 'Correct `-http-addr` or `CONSUL_HTTP_ADDR`.',
  'client.unreachable': 'Start the agent, or set the address of another with `-http-addr`.',
  'gossip.cannot-listen':
    'Stop the program that uses the port, or correct `-bind`, `-serf-lan-port` or `-serf-wan-port`.',
  'gossip.cannot-join':
    'Check the address, and that port 8301 (between datacenters: 8302) is open for TCP and UDP.',
  'gossip.bad-keyring':
    'Copy `serf/local.keyring` from a working agent, or delete the file, so that the agent uses `encrypt`.',
  'gossip.pool-incomplete':
    "Try again, or ask a server. If it lasts, see the agent's log, and check that TCP port 8301 is open between agents.",
  'gossip.unknown-member': 'Use the name that `proconsul members` prints.',
  'gossip.tags-too-long': 'Shorten the datacenter name.',
  'gossip.event-too-long': 'Store the data in the key/value store, and send its key in the event.',
  'gossip.name-taken': 'Give each agent its own name with `-node`, or stop the other one.',
  'gossip.query-refused': 'Follow the message.',
  'pattern.malformed':
    'Correct the expression. It uses the syntax of [RE2](https://github.com/google/re2/wiki/Syntax).',
  'limits.too-costly':
    'Simplify [the expression](limits.md#expressions), or split it across several requests.',
  'limits.rpc-rate': 'Send fewer requests, or increase the setting and run `reload`.',
  'limits.server-rate': 'Retry later, or use another server. Nothing was changed.',
  'limits.leader-rate': 'Nothing was changed. Retry later, or increase the setting and run `reload`.',
  'namespace.unknown':
    'Create the namespace in this datacenter. If you meant none, look for a stray `CONSUL_NAMESPACE` or `default_namespace`.',
  'namespace.conflict':
    'Name the same namespace in the path, `?ns`, the header and the body, or name it only once.',
  'namespace.unsupported':
    'Use the namespace `default` for this request, or update the agent that the message names.',
  'namespace.required':
    'The agent has `strict_namespaces`. Name the namespace, or use its port in `namespace_listeners`.',
  'namespace.not-served':
    'This port serves one namespace. Leave the other name out, or use a port that serves it.',
  'namespace.changed':
    'Nothing was changed. Read the namespace again, and decide whether your change still applies.',
  'namespace.not-empty':
    'Nothing was changed. Repeat the request with `?force` or `-force` if the data may be lost.',
  'namespace.production':
    'Nothing was changed. If the namespace may be lost, first run `namespace update -name=NAME -production=false`. If production takes a service from it, first remove that share.',
  'limits.state-quota':
    'Nothing was changed. Delete keys or services, give the named server more memory or disk space, or set `limits.state_max_size` and run `reload`.',
  'access.denied':
    'Add the missing permission with the command that `proconsul acl denials` prints, or send another token.',
  'access.unresolved': 'Retry when a server can be reached. `acl.tokens.agent_recovery` works without one.',
  'access.refused':
    'The message gives the reason. If no remaining token can manage tokens, see [Lost tokens](access-control.md#lost-tokens).',
  'access.unknown-method':
    'Check the name with `proconsul acl auth-method list`. Each datacenter has its own auth methods.',
  'access.not-bootstrapped':
    'Create the first token with `proconsul acl bootstrap`; see [Access control](access-control.md).',
  'access.changed': 'Read the policy again, and send its `ModifyIndex` as `?cas`.',
  'access.unknown-token':
    'Check the secret that was sent: no token has it, or it was deleted or has expired.',
  'api.busy': 'Nothing was changed. Try again, and close connections that you no longer need.',
  'mesh.sign-rate':
    'Agents retry automatically. If the error persists, raise `CSRMaxPerSecond` in the [CA configuration](encryption.md#the-meshs-ca).',
  'mesh.needs-proof':
    'Send a signing request, which [Vault](encryption.md#vault-as-the-ca) requires. Agents do that by themselves.',
  'service.id-ambiguous':
    'Give each instance and check its own ID, or send the request from its host. See [which instance a request reaches](services.md#hosts-without-an-agent).',
  'service.id-taken':
    'Give each instance its own ID, for example with its address and port. See [hosts without an agent](services.md#hosts-without-an-agent).',
  'link.timeout':
    'A write [can still take effect later](failover.md#when-the-outcome-is-unknown), so use `?cas`. Check the server logs.',
  'link.busy': 'Retry later. Look for a client that opens blocking queries and never closes them.',
  'peering.none': 'Omit `?peer`, or create the peering with `proconsul peering establish`.',
  'peering.awaited':
    'Retry in a moment. If it lasts, run `proconsul peering read -name=NAME`: the peering has never had a working stream.',
  'dc.unknown':
    'Check `proconsul catalog datacenters`, and [join the datacenter](datacenters.md) if it is missing.',
  'dc.unreachable':
    'Check with `proconsul members -wan` whether its servers are alive, and that your servers can reach their port 8300.',
  'api.blocked':
    'The agent only allows this from other addresses, or not at all; see `http_config` in its configuration.',
  'api.disabled': 'The cluster does not support this feature, or it is disabled.',
  'api.internal': "Find the path in the agent's log, and report the error.",
  'api.wrong-method': 'Use a method from the `Allow` header of the response.',
  'api.bad-request': 'Correct the request according to the message.',
  'api.not-found': 'Correct the name or ID.',
  'api.failed': 'Correct the request according to the message. Consul also returns status 500 here.',
  'api.cancelled': 'No action needed; the client disconnected.',
  'api.too-large': 'Send less data per request; see [limits](limits.md).',
}
