/**
 * Every condition that an agent can raise. `docs/conditions.md` is generated from this table, and links are relative to it.
 * Codes never change.
 */

/** `action`: an operator must do something. `notice`: informational, and usually clears on its own. */
export type Severity = 'action' | 'notice'

export interface ConditionKind {
  readonly severity: Severity
  readonly meaning: string
  readonly remedy: string
  /** A server outage also raises this condition, so the leader does not report it for such an outage. */
  readonly followsOutage: boolean
}

const ofSeverity =
  (severity: Severity) =>
  (meaning: string, remedy: string, { followsOutage } = { followsOutage: false }): ConditionKind => ({
    severity,
    meaning,
    remedy,
    followsOutage,
  })

const action = ofSeverity('action')
const notice = ofSeverity('notice')

export const conditionTable = {
  // Agents
  'catalog-refuses': action(
    "The catalog rejects the agent's token, or the token of one of its services. Of what no valid token can write, only failures reach the catalog",
    'Give the agent a new token, or register the service with one',
  ),
  'registration-refused': action(
    'The catalog rejects the token of a service that is not registered yet, so the instance cannot be discovered',
    'Register the service with a token that has `service:write`',
  ),
  'not-enrolled': action(
    'The servers of a secured cluster do not accept this host, as after the restore of an older backup. It serves only what it has cached',
    'Restart it with a new invitation',
  ),
  'invite-expiring': action(
    'An invitation that was made for more than a week expires within a week. New hosts will then be refused',
    'Create another, and put it where new hosts read theirs',
  ),
  'node-name-taken': action(
    "An external node with services has the agent's name and another address, so none of the agent's services can be discovered",
    'Give the agent another `node_name`, or deregister the external node',
  ),
  'health-outdated': action(
    "For 30 s, the catalog has rejected a client agent's token, or the agent has reached the servers only by gossip. Its failed instances lose their traffic, but no other change reaches the catalog",
    "Check that agent's log. Give it a token, or check its certificate and its connection to the server port (8300)",
    { followsOutage: true },
  ),
  'token-refused': action(
    'A token that the agent uses to watch data, such as `acl.tokens.dns`, does not exist or is rejected',
    'Give the agent a valid token. If the message names a proxy, register it again with one',
  ),
  'copy-outdated': action(
    'No server has recently confirmed a local copy of remote data, such as the data for DNS or the mesh',
    'Check the servers and the connection to their port (8300)',
    { followsOutage: true },
  ),
  'cache-outdated': action(
    'No server is confirming the cache. The agent serves DNS, `?stale` and `?cached` from [the last cached entries](failover.md#when-all-servers-are-down)',
    'Check the servers and the connection to their port (8300)',
    { followsOutage: true },
  ),
  'cluster-unreachable': action(
    "The client agent's servers are gone, and it does not follow another cluster or a copy of its server. Or a new agent's join addresses lead to several clusters",
    'Start its servers, or [move it](recovery.md#move-client-agents-to-another-cluster) with the command in the message',
    { followsOutage: true },
  ),
  'forwarding-fails': action(
    'The cluster has a leader, but for 20 s, writes that this agent forwards have kept ending without a reply',
    'Check the network to the server port (8300), including its MTU, and the load and disks of the servers. `operator raft transfer-leader` moves writes to another server',
    { followsOutage: true },
  ),
  'address-lost': action(
    'The host no longer has the address that the agent binds or advertises, for example after a new DHCP lease. The agent keeps running, and keeps that address',
    'Restore the address, or [restart the agent](installing.md#booting-a-host) with the new one',
  ),
  'host-changed': notice(
    'Since the agent started, the host has got another name, its first address, or one that an address template selects. The agent keeps what it found at its start',
    '[Restart the agent](installing.md#booting-a-host), and start it later in the boot',
  ),
  'cache-not-saved': notice(
    'A client agent cannot save its cache, so it would restart with an empty one',
    'Free up disk space',
  ),
  'certificate-expiring': action(
    "The agent's own certificate, or a CA that issued it, has expired, or has less than 30 days and less than a thirtieth of its lifetime left. After its end, open connections keep working, but new ones fail",
    'Replace the file that the message names, and run `proconsul reload`',
  ),
  'certificate-missing': action(
    'The certificate for `ports.grpc_tls` was missing or unusable when the agent started, so that port is closed',
    'Provide the files, and restart the agent; a reload does not open the port',
  ),
  'certificate-not-valid': action(
    'The `auto_encrypt` certificate was issued while a clock was wrong. The agent replaces it once the clocks agree',
    'Correct the clock of this host or of the servers',
  ),
  'connections-refused': action(
    'The agent is running out of file descriptors. It refuses new connections and keeps [a reserve](limits.md#file-descriptors) for Raft',
    'Raise `LimitNOFILE`, or find the client with too many connections',
  ),
  'client-limit-reached': action(
    'In the last five minutes, an address has exceeded [its limit of HTTP connections](limits.md#connections-from-one-address). All programs at that address get 429 on new connections, even for heartbeats',
    'Raise `limits.http_max_conns_per_client` and reload, or find the program that holds the connections',
  ),
  'files-stalled': action(
    'The disk has stalled. The agent saves its registrations when the disk recovers',
    'Repair the storage',
  ),
  'files-full': action(
    'The disk is full. The agent saves its registrations when it can',
    'Free up disk space',
  ),
  'files-failing': action(
    'The agent cannot write its files, and saves its registrations when it can',
    'Check the disk and the permissions',
  ),
  'log-incomplete': action(
    'The agent cannot write its log or audit log, so lines may be lost',
    'Check the disk and the permissions',
  ),

  // Servers
  'catching-up': notice(
    'The server is new or has an empty disk. It forwards reads and DNS queries to a server that has the state. If there is none, they fail, but never with "not found"',
    'None, as long as a quorum is running',
    { followsOutage: true },
  ),
  lagging: action(
    'The server has a leader, but has been behind on writes for about ten seconds. Its stale reads return old data, and client agents use other servers',
    'Check its disk and the network between the servers, including large packets (MTU)',
  ),
  'awaiting-snapshot': action(
    'With `bootstrap_snapshot`, the servers serve no data until the backup is restored',
    '[Start them from a backup](recovery.md#losing-all-servers)',
  ),
  'agents-too-old': action(
    'Agents older than the previous release are running in this datacenter, or as servers of another. They are not supported beside this release',
    '[Upgrade](upgrading.md) the agents in the message',
  ),
  'leader-task-failing': action(
    'A leader task, such as expiring sessions, has been failing for 30 s. It is retried every 5 s, and other tasks continue',
    'Fix the cause in the message, or run `proconsul operator raft transfer-leader`',
  ),
  'majority-stalled': action(
    'The leader can write, but a quorum cannot. After 5 s, it rejects writes immediately; reads continue',
    'Check the conditions of the other servers',
  ),
  'disk-slow': notice(
    'The disk that holds the Raft log is slow. Writes wait for the disks of a quorum',
    'Investigate if it persists',
  ),
  'disk-stalled': action(
    'The disk that holds the Raft log has stalled. The server steps down as leader, serves DNS and stale reads, and resumes when the disk recovers',
    'Repair the storage',
  ),
  'disk-low': action('The disk is [nearly full](operating.md#disk-and-memory)', 'Free up disk space'),
  'disk-short': action(
    'The disk has too little space for the state. The server is considered unhealthy and transfers leadership. [The quota](operating.md#the-quota) is lowered only if a quorum needs it',
    'Free up disk space',
  ),
  'disk-full': action(
    'The disk that holds the Raft log is full. The server behaves as for `disk-stalled`',
    'Free up disk space',
  ),
  'out-of-files': action(
    'The Raft log cannot open files. The server behaves as for `disk-stalled`',
    "Raise `LimitNOFILE` or the host's limit",
  ),
  'memory-short': action(
    'The server can hold much less state than a quorum can, and the state is near its limit. It behaves as for `disk-short`',
    'Give it more memory, or stop it and run `proconsul force-leave`',
  ),
  'clock-differs': action(
    "The server's [clock](operating.md#clocks) differs from other servers by more than a minute. If those form a majority and agree, it transfers leadership and postpones deleting expired data",
    'Correct the clock, and run NTP',
  ),
  'quota-near': action(
    'The state has reached 80% of [its quota](operating.md#the-quota)',
    'Delete data, or give the named server more memory or disk space',
  ),
  'quota-exceeded': action(
    'The state has reached its quota. The leader rejects writes that add data',
    'Delete data, or give the named server more memory or disk space',
  ),
  'namespace-missing': action(
    "The agent's default namespace, or one in which it has services or a listener, does not exist. Nobody can discover those services",
    'Create the namespace, correct its name, or deregister the services',
  ),
  'namespace-changed': action(
    '`default_namespace` has changed, and services from the API are still registered in the former one, where they get traffic',
    'Deregister them there with `services deregister -namespace=OLD`',
  ),
  'namespace-refused': notice(
    'In the last ten minutes, a port has refused a caller for its namespace, or would have without the trial',
    "Give the caller its namespace, or that namespace's listener. The agent's log names more callers",
  ),
  'namespace-near-limit': action(
    'A namespace has reached 80% of its size limit',
    'Delete data in it, or raise the limit with `namespace update`',
  ),
  'namespace-full': action(
    'A namespace has reached its size limit. The leader rejects writes that add data to it',
    'Delete data in it, or raise the limit with `namespace update`',
  ),
  damaged: action(
    'A running server found a damaged log file or snapshot, and is replacing it with a snapshot of its state',
    'Check the disk',
  ),
  repairing: action(
    'A server found [a damaged or missing file](recovery.md#damaged-files) at startup, and is fetching the state from the leader. It cannot help elect a leader that lacks acknowledged writes',
    'Check the disk. If no healthy server is running, start one',
  ),
  diverged: action(
    'The server has committed writes that the leader lacks. It sets its files aside and fetches the state from the leader',
    '[Recover the writes](recovery.md#diverged-servers)',
  ),
  'diverged-files': action(
    'The server still has the files that it set aside when it diverged',
    '[Recover the writes](recovery.md#diverged-servers), then remove the files',
  ),
  'state-differs': action(
    'Servers have different states at the same index. A server that disagrees with the majority behaves as for `diverged`',
    'See [diverged servers](recovery.md#diverged-servers)',
  ),
  'gossip-lacks-voters': action(
    'The leader reaches a quorum over Raft, but not over gossip. It keeps trying to join those servers, transfers leadership once, and marks no node as failed in the meantime',
    '[Check the gossip port and key](reference/recovery.md#servers-missing-from-gossip)',
  ),
  'server-without-vote': action(
    'A running server still has no vote a minute after `server_stabilization_time`, so it adds no failure tolerance',
    'Check `proconsul operator autopilot state`, and its disk, network and `format_level`. For a distant server, raise `last_contact_threshold`',
  ),
  cloned: action(
    "A clone of a server's machine is running alongside the original. The one that the leader does not replicate to serves none of its old data. A single server and its copy both keep serving",
    '[Stop it](reference/recovery.md#cloned-servers), or move its data directory aside and give it another name',
  ),
  'no-leader': action(
    'The server has had no leader for at least ten seconds, so its stale reads return old data. Most servers are down, or this one is isolated, for example as a clone',
    '[Find out whether the others have a leader](recovery.md#no-leader)',
    { followsOutage: true },
  ),
  'two-clusters': action(
    "A server in this datacenter has another cluster's data. Both keep serving, unless one is a member of the other that has lost its data. On a client agent: its new `retry_join` leads to another cluster than the one that it uses",
    '[Correct the join addresses, or stop the wrong cluster](recovery.md#two-clusters). Keep all data directories. On a client agent, correct `retry_join`, or run `proconsul join -move`',
  ),
  'agents-waiting': action(
    'Client agents of another cluster have lost their servers, and ask this server to join',
    'If this cluster replaces theirs, [adopt them](recovery.md#move-client-agents-to-another-cluster). Otherwise start their servers, and correct their `retry_join`',
  ),
  'cluster-changed': action(
    "Within the last hour, the client agent has moved to another cluster. Its applications now use that cluster's data",
    'None if you have rebuilt or replaced the cluster. Otherwise [bring the agent back](reference/recovery.md#which-cluster-a-client-agent-uses)',
  ),
  'datacenter-detour': action(
    'The server reaches another datacenter only [through another local server](datacenters.md#connect-two-clusters). Requests work, but depend on that server',
    "Check the firewalls and routes between this server and that datacenter's server port (8300)",
  ),
  'replication-stalled': action(
    'For 30 s, the leader has failed to [replicate](datacenters.md#replication) policies, roles, tokens or config entries from the primary datacenter. Token revocations and new deny rules have no effect here',
    'Fix the cause in the message, such as a deleted `acl.tokens.replication`',
  ),
  'replication-needs-consent': action(
    'Replication would delete config entries, intentions or ACL records that did not come from the current primary datacenter. It is paused for these kinds',
    '[Move or discard the records](datacenters.md#adding-a-primary-later)',
  ),
  'many-overrides': action(
    'Overrides have reached 90% of their limit. At the limit, only [urgent writes](limits.md#reserves-for-incidents) can add more',
    'Remove overrides that are no longer needed',
  ),
  'auth-method-off': action(
    'Nobody can log in with an [`oidc` auth method](access-control.md#log-in-with-your-identity-provider): it was stored by a release without OIDC',
    'Raise the level. Otherwise check its binding rules, then run `proconsul acl auth-method update -name=NAME`, or delete it',
  ),

  // Cluster services
  'cluster-services-disabled': action(
    '[Cluster services](services.md#hosts-without-an-agent) exist, but this server does not set `cluster_services.enabled`. While it is the leader, statuses do not change and heartbeats fail',
    'Enable the setting on that server, or remove the services from the catalog',
  ),
  'external-checks-refused': action(
    "An external node's check has a target outside `cluster_services.allowed_cidrs`. It does not run, and keeps its status",
    "Add the target's network to the setting",
  ),
  'external-checks-stopped': action(
    'An external node no longer has `external-node=true`. Its checks keep their status',
    'Register it with that `NodeMeta` again',
  ),
  'probes-disagree': action(
    'A check fails on its server, but another server reaches the target. The instance stays critical, and is not removed',
    'Check the routes and the firewall of the named server',
  ),
  'probes-delayed': notice(
    'The server keeps losing contact with the leader, or has 4,096 probes in flight, so it detects failures late',
    "Check for swapping and CPU limits; shorten the checks' `Timeout`",
    { followsOutage: true },
  ),
  'probes-failing': action(
    'The server cannot reach any target of [its checks](services.md#hosts-without-an-agent). The other servers run its probes',
    'Check its routes, firewall and `cluster_services.allowed_cidrs`',
  ),
  'many-cluster-checks': action(
    'Cluster service checks have reached 90% of [their limit](limits.md#reserves-for-incidents)',
    'Run agents on some of the hosts',
  ),

  // Containers
  'docker-unreachable': action(
    'The [container engine](containers.md#register-containers-by-their-labels) is not responding. Container services are left unchanged',
    "Start Docker, or fix `DOCKER_HOST` or the socket's permissions",
  ),
  'container-refused': action(
    'A running container has services but no namespace, so [the guard](namespaces.md#choose-a-safe-set-up) does not register them, or would not without the trial',
    'Create the container again with the label `proconsul.namespace`',
  ),
  'kubernetes-unreachable': action(
    '[Kubernetes](kubernetes.md#register-pods) is not responding. Registered pods are left unchanged, and another agent may take over the sync',
    'Check the API server, the kubeconfig and [the permissions](kubernetes.md#permissions)',
  ),
  'kubernetes-cannot-write': action(
    'The registry has no leader, or rejects the sync. Registered pods are left unchanged',
    'Check the servers, the token and `kubernetes.node`',
    { followsOutage: true },
  ),
  'kubernetes-problems': action(
    'A Service has an invalid annotation or cannot be registered or exported, or agents have different settings. Everything else is synced',
    'Correct the Service, token or setting in the message',
  ),
  'kubernetes-no-writer': action(
    'No agent is syncing a Kubernetes cluster. Its pods and exported Services remain, including dead ones',
    'Start an agent with that `kubernetes.node`, or deregister the node',
    { followsOutage: true },
  ),

  // Notifications
  'notifications-failing': action(
    'A [notification](monitoring.md#what-you-can-rely-on) receiver is down or rejects a message. The leader queues the messages and retries',
    'Repair the receiver, or correct the URL or template and reload',
  ),
  'notifications-skipped': notice(
    'In the last hour, a receiver rejected a message and accepted a later one',
    'Look up the skipped change in [the history](monitoring.md#what-changed-and-when)',
  ),
  'notifications-limited': action(
    "A watch's filter names a status that never occurs, its namespace does not exist, or its token cannot read some namespaces, nodes or services",
    'Correct the filter or the namespace, or give the watch a token with more read permissions',
  ),
  'notifications-blocked': action(
    'A watch is sending nothing: 200 messages are queued, its token is rejected, or the history is disabled',
    'Fix the cause in the message',
  ),
  'notifications-differ': action(
    "The servers have different watches, and only the leader's watches run",
    'Give all servers the same watches',
  ),

  // Service mesh
  'many-config-entries': action(
    'Config entries have reached 90% of their limit. At the limit, only [urgent writes](limits.md#reserves-for-incidents) can add more',
    'Remove entries that are no longer needed',
  ),
  'unusable-config-entries': action(
    'A stored [config entry](mesh-traffic.md#config-entries) would be rejected if it were written now',
    'Correct or delete the named entry',
  ),
  'mesh-gateway-modes-off': action(
    '[Mesh gateway modes](mesh-traffic.md#mesh-gateways) that an earlier release stored are still switched off. Calls to other datacenters still bypass the gateways',
    'Start the gateways and send `PUT /v1/connect/mesh-gateway-modes`, or remove the modes',
  ),
  'mesh-authority': action(
    'The leader cannot create the CA, sync with the primary datacenter or [use Vault](encryption.md#vault-as-the-ca), or the CA key is missing. Calls continue with the leaf certificates that agents already have',
    'Fix the cause in the message',
  ),
  'mesh-leaf-expiring': action(
    'The agent has failed three times to renew a leaf certificate; at least 7 of its 72 hours remain',
    'Fix the cause in the message, such as a deleted token',
    { followsOutage: true },
  ),
  'mesh-leaf-not-valid': action(
    'A new leaf certificate is not valid yet, or has already expired. The agent requests another at least once a minute',
    'Correct the clock of this host or of the leader',
  ),
  'mesh-intermediate-expiring': action(
    'The intermediate certificate has not been renewed, and 60% of its lifetime has passed',
    'Check the connection to the primary datacenter or to Vault, and the replication token',
  ),
  'mesh-root-expiring': action(
    'The root certificate expires within 90 days, or within a third of its lifetime if that is less',
    '[Rotate the root](encryption.md#rotate-the-root); rotation is never automatic',
  ),
  'mesh-certificate-expiring': action(
    "[A certificate that you supply](encryption.md#rotate-the-root), such as a gateway's, expires within 30 days, or within a fifth of its lifetime if that is less",
    'Renew the certificate in the entry or file that the message names',
  ),
  'mesh-root-not-valid': action(
    'The root certificate is not valid yet, because the leader that created it had a wrong clock',
    'Correct the clock, and [rotate the root](encryption.md#rotate-the-root)',
  ),
  'mesh-root-unusable': action(
    'Some proxies cannot use [the root certificate](encryption.md#your-own-root) stored by an earlier release or by Consul',
    '[Rotate the root](encryption.md#rotate-the-root)',
  ),
  'mesh-vault-token-expiring': action(
    'The Vault token cannot be renewed, and has less than a week and less than a third of its lifetime left',
    '[Configure](encryption.md#vault-as-the-ca) a new token',
  ),
  'mesh-vault-unused': action(
    "This server's configuration file specifies Vault, but the cluster uses another CA",
    '[Switch to Vault](encryption.md#vault-as-the-ca), or correct the file',
  ),
  'mesh-route-unserved': action(
    "An API gateway is not serving a route that refers to it, or [one of that route's rules](mesh-traffic.md#api-gateways)",
    "Fix the cause in the message, such as a service's protocol, or delete the route",
  ),
  'grpc-channel-refused': action(
    'In the last five minutes, a program has used `xds:///` [on a host outside the namespace `default`](mesh.md#proxyless-grpc), or on one that needs a namespace. Its calls fail',
    'Use DNS, or write its bootstrap file with `connect grpc-bootstrap -namespace=default` if it should call `default`',
  ),
  'proxy-rejected': action(
    "[A proxy](troubleshooting.md#proxy-status) has rejected an update. If it rejected a service's authorization or TLS rules, that service is closed",
    'Correct the entry or the registration that causes it',
  ),

  // Peering
  'peering-contested': action(
    'Two clusters dial with the secret of one peering, so one is a copy of the other. The first keeps the stream, even if it is the copy',
    'Stop the copy, or give the real peer a new token',
  ),
  'peering-down': action(
    'A peering has had no working stream for a minute, was deleted by the peer, or was restored without its secrets. Its imports keep their last health status',
    'Run `proconsul peering read -name=NAME`, which shows the cause',
  ),
  'peering-incomplete': action(
    'Some instances do not cross a peering, because they are invalid, exceed a limit, or the peer rejects them',
    'Correct the instances that the message names, export fewer, or raise the quota',
  ),
  'peering-port-closed': action(
    'A server cannot listen for peers',
    'Free the port, or change `ports.peering`',
  ),
  'shared-name-conflict': action(
    'A shared name has local instances, which no lookup returns',
    'Rename them, or run `proconsul peering use -remove`',
  ),
  'shared-name-empty': action(
    'For a minute, a shared name has had no imported instance, or only critical ones',
    'Check the service and its export at the peer',
  ),
  'proxy-outdated': action(
    'A proxy has been out of sync with its agent for 30 s, and keeps its last configuration',
    'Fix the cause in the message, or restart the proxy if it hangs',
    { followsOutage: true },
  ),
  'proxy-refused': action(
    "A proxy's token was deleted or has lost its permissions",
    "Restore the token's permissions, or restart the proxy with another token",
  ),
  'proxy-closed': action(
    'A proxy refuses calls, because it cannot apply an Envoy extension or a raw listener that came from Consul',
    '[Replace and remove it](moving-from-consul.md#migrate-a-service-mesh)',
  ),
  'proxy-deregistered': action(
    'An Envoy proxy is still running after it was deregistered, and keeps its last rules',
    'Stop it, or register it again',
  ),
  'proxy-disconnected': action(
    'A registered proxy has been disconnected for a minute',
    'Start it again, or deregister it',
  ),
} satisfies Record<string, ConditionKind>
