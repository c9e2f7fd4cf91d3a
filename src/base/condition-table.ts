/**
 * Every condition that an agent can raise. `docs/conditions.md` is generated from this table, and links are relative to it.
 * Codes never change.
 */

/** `action`: an operator must do something. `notice`: it is worth knowing, and usually ends by itself. */
export type Severity = 'action' | 'notice'

export interface ConditionKind {
  readonly severity: Severity
  readonly meaning: string
  readonly remedy: string
  /** An outage of the servers raises it too. The leader does not report it for such an outage. */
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
    'The catalog refuses the token of the agent, or of one of its services. What no valid token may write keeps its last health, and gets no notification',
    'Give the agent a new token, or register the service with one',
  ),
  'registration-refused': action(
    'The catalog refuses the token of a service that it does not have yet, so nobody finds that instance',
    'Register the service with a token that has `service:write`',
  ),
  'health-outdated': action(
    'For 30 s, the catalog has refused a token of a client agent, or only gossip has connected it with the servers. Its node keeps its last health and its traffic',
    'Read the log of that agent. Give it a token, or check its certificate and its way to the server port (8300)',
    { followsOutage: true },
  ),
  'token-refused': action(
    'A token with which the agent follows data, such as `acl.tokens.dns`, does not exist or is refused',
    'Give the agent a valid token',
  ),
  'copy-outdated': action(
    'No server has confirmed a copy of remote data, such as for DNS or the mesh, for a while',
    'Check the servers, and the way to their port (8300)',
    { followsOutage: true },
  ),
  'cache-outdated': action(
    'No server confirms the cache. The agent answers DNS, `?stale` and `?cached` from [its last entries](without-servers.md)',
    'Check the servers, and the way to their port (8300)',
    { followsOutage: true },
  ),
  'cache-not-saved': notice(
    'A client agent cannot save its cache, so it would start with an empty one',
    'Free some space',
  ),
  'certificate-not-valid': action(
    'The certificate of `auto_encrypt` was issued with a wrong clock. The agent replaces it once the clocks agree',
    'Correct the clock of this host or of the servers',
  ),
  'connections-refused': action(
    'File descriptors run out. The agent refuses new connections, and keeps [a reserve](limits.md#file-descriptors) for Raft',
    'Raise `LimitNOFILE`, or find the program with too many connections',
  ),
  'files-stalled': action(
    'The disk stalls. The agent saves its registrations when it can',
    'Repair the storage',
  ),
  'files-full': action('The disk is full. The agent saves its registrations when it can', 'Free some space'),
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
    'The server is new, or has an empty disk. It forwards reads and DNS to a server that has the state. Without one they fail, but never with "not found"',
    'Nothing, while a majority runs',
    { followsOutage: true },
  ),
  lagging: action(
    'The server has a leader, but has not kept up with its writes for about ten seconds. Its stale answers are old, and client agents use other servers',
    'Check its disk, and the network between the servers, also for large packets (MTU)',
  ),
  'awaiting-snapshot': action(
    'With `bootstrap_snapshot`, the servers give no data until the backup is restored',
    '[Start them from a backup](recovery.md#losing-all-servers)',
  ),
  'leader-task-failing': action(
    'A task of the leader, such as ending sessions, has failed for 30 s. It is retried every 5 s, and the other tasks go on',
    'Remove the cause that it names, or run `proconsul operator raft transfer-leader`',
  ),
  'majority-stalled': action(
    'The leader can write, but a majority cannot. After 5 s it refuses writes at once; reads go on',
    'See the conditions of the other servers',
  ),
  'disk-slow': notice(
    'The disk of the Raft log is slow. Writes wait for the disks of a majority',
    'Find the cause if it lasts',
  ),
  'disk-stalled': action(
    'The disk of the Raft log stalls. The server gives up leadership, answers DNS and stale reads, and resumes with its disk',
    'Repair the storage',
  ),
  'disk-low': action('The disk is [nearly full](reference/operating.md#disk)', 'Free some space'),
  'disk-short': action(
    'The disk has too little room for the state. The server counts as unhealthy and hands over leadership. [The quota](operating.md#the-quota) falls only if a majority needs it',
    'Free some space',
  ),
  'disk-full': action(
    'The disk of the Raft log is full. The server acts as with `disk-stalled`',
    'Free some space',
  ),
  'out-of-files': action(
    'The Raft log cannot open files. The server acts as with `disk-stalled`',
    'Raise `LimitNOFILE`, or the limit of the host',
  ),
  'memory-short': action(
    'The server can hold clearly less than a majority can, and the state is near that. It acts as with `disk-short`',
    'Give it more memory, or stop it and run `proconsul force-leave`',
  ),
  'clock-differs': action(
    "The server's [clock](reference/operating.md#clocks) is over a minute away from those of others. If they are an agreeing majority, it hands over leadership and postpones deleting what has expired",
    'Correct the clock, and run NTP',
  ),
  'quota-near': action(
    'The state takes four fifths of [its quota](operating.md#the-quota)',
    'Delete data, or give the named server more memory or disk space',
  ),
  'quota-exceeded': action(
    'The state has reached its quota. The leader refuses writes that add data',
    'Delete data, or give the named server more memory or disk space',
  ),
  damaged: action(
    'A running server has found a damaged log file or snapshot, and replaces it by a snapshot of its state',
    'Check the disk',
  ),
  repairing: action(
    'A starting server has found [a file damaged or missing](recovery.md#damaged-files), and fetches the state from the leader. It cannot help to elect a leader that lacks acknowledged writes',
    'Check the disk. If no healthy server runs, start one',
  ),
  diverged: action(
    'The server has committed writes that the leader lacks. It sets its files aside and fetches the state from the leader',
    '[Get the writes back](recovery.md#diverged-servers)',
  ),
  'diverged-files': action(
    'The server keeps the files that it set aside when it diverged',
    '[Get the writes back](recovery.md#diverged-servers), then remove the files',
  ),
  'state-differs': action(
    'Servers have different states at the same index. One that a majority outvotes acts as with `diverged`',
    'See [diverged servers](recovery.md#diverged-servers)',
  ),
  'gossip-lacks-voters': action(
    'The leader reaches a majority of the voters with Raft, but not with gossip. It keeps trying to join them, hands over once, and marks no node as failed meanwhile',
    '[Check the gossip port and key](reference/recovery.md#servers-missing-from-gossip)',
  ),
  cloned: action(
    "A copy of a server's machine runs beside the original. The one that the leader does not serve answers nothing from its old data",
    '[Stop it](reference/recovery.md#cloned-servers), or move its data directory aside and give it another name',
  ),
  'no-leader': action(
    'The server has had no leader for ten seconds or more, so its stale answers are old. Most servers are down, or this one is cut off, as a clone may be',
    '[Find out whether the others have a leader](recovery.md#no-leader)',
    { followsOutage: true },
  ),
  'two-clusters': action(
    'A server of this datacenter has the data of another cluster. A single server that has started empty beside an older cluster refuses requests',
    '[Stop the wrong cluster](recovery.md#two-clusters), and keep its data directories',
  ),
  'replication-stalled': action(
    'For 30 s, the leader has failed to [copy](datacenters.md#replication) policies, roles, tokens or entries from the primary datacenter. Revoked tokens and new denies have no effect here',
    'Remove the cause that it names, such as a deleted `acl.tokens.replication`',
  ),
  'replication-needs-consent': action(
    'The datacenter was its own primary, and copying from another would remove or replace its entries or intentions. It copies no entries meanwhile',
    '[Move the entries, or give them up](reference/datacenters.md#adding-a-primary-later)',
  ),
  'many-overrides': action(
    'Overrides are at 90 % of their limit, at which only [urgent writes](limits.md#reserves-for-incidents) add more',
    'Remove those that are no longer needed',
  ),
  'auth-method-off': action(
    'Nobody can log in with an [auth method `oidc`](logins.md#log-in-with-your-identity-provider): a release without OIDC has stored it, or the cluster is [below format level 5](reference/upgrading-older-releases.md#level-5)',
    'Raise the level. Otherwise check its binding rules, then run `proconsul acl auth-method update -name=NAME`, or delete it',
  ),

  // Cluster services
  'cluster-services-disabled': action(
    '[Services belong to the cluster](hosts-without-an-agent.md), but this server lacks `cluster_services.enabled`. While it leads, no status changes and heartbeats fail',
    'Enable it there, or remove the services from the catalog',
  ),
  'external-checks-refused': action(
    'The check of an external node aims outside `cluster_services.allowed_cidrs`. It does not run, and keeps its status',
    'Add its network',
  ),
  'external-checks-stopped': action(
    'An external node has lost `external-node=true`. Its checks keep their status',
    'Register it with that `NodeMeta` again',
  ),
  'probes-disagree': action(
    'A check fails on its server, but another server reaches the target. The instance stays critical, and is not removed',
    'Check the routes and the firewall of the named server',
  ),
  'probes-delayed': notice(
    'The server keeps losing contact with the leader, or has 4,096 probes open, so it notices failures late',
    'Look for swapping and limits on processor time; shorten the `Timeout` of checks',
    { followsOutage: true },
  ),
  'probes-failing': action(
    'The server reaches no target of [its checks](hosts-without-an-agent.md#checks). The other servers run its probes',
    'Check its routes, firewall and `cluster_services.allowed_cidrs`',
  ),
  'many-cluster-checks': action(
    'The checks of cluster services are at 90 % of [their limit](limits.md#reserves-for-incidents)',
    'Run agents on some of the hosts',
  ),

  // Containers
  'docker-unreachable': action(
    'The [container engine](container-services.md) does not answer. The services of containers stay as they are',
    'Start Docker, or correct `DOCKER_HOST` or the access to its socket',
  ),
  'kubernetes-unreachable': action(
    '[Kubernetes](reference/kubernetes.md#failures-and-configuration-changes) does not answer. The pods stay as they are, and another agent may write',
    'Check the API server, the kubeconfig and [the rights](kubernetes.md#permissions)',
  ),
  'kubernetes-cannot-write': action(
    'The registry has no leader, or refuses the sync. The pods stay as they are',
    'Check the servers, the token and `kubernetes.node`',
    { followsOutage: true },
  ),
  'kubernetes-problems': action(
    'A Service has a wrong annotation or cannot be registered or exported, or agents have different settings. All else is synced',
    'Correct the Service, the token or the setting that it names',
  ),
  'kubernetes-no-writer': action(
    'No agent writes for a Kubernetes cluster. Its pods and exported Services stay, also the dead ones',
    'Start an agent with that `kubernetes.node`, or deregister the node',
    { followsOutage: true },
  ),

  // Notifications
  'notifications-failing': action(
    'A receiver of [notifications](notifications.md#when-something-goes-wrong) is down, or refuses a message. The leader keeps the messages and retries',
    'Repair the receiver, or correct the URL or template and reload',
  ),
  'notifications-skipped': notice(
    'In the last hour, a receiver refused a message and accepted a later one',
    'Read the skipped change in [the history](history.md)',
  ),
  'notifications-limited': action(
    'The filter of a watch names a status that never occurs, or its token hides nodes or services',
    'Correct the filter, or give the watch a token that may read more',
  ),
  'notifications-blocked': action(
    'A watch announces nothing: 200 messages wait, its token is refused, the history is off, or the format level is below 4',
    'Remove the cause that it names',
  ),
  'notifications-differ': action(
    'The servers have different watches, and only those of the leader run',
    'Give all servers the same watches',
  ),

  // Service mesh
  'many-config-entries': action(
    'Configuration entries are at 90 % of their limit, at which only [urgent writes](limits.md#reserves-for-incidents) add more',
    'Remove those that are no longer needed',
  ),
  'unusable-config-entries': action(
    'A stored [configuration entry](reference/mesh-entries.md#validation) would be refused today',
    'Correct or delete the named entry',
  ),
  'mesh-gateway-modes-off': action(
    'Release 0.4.0 has stored a [mode of mesh gateways](reference/mesh-gateways.md#after-an-upgrade-from-040). Calls to other datacenters still go directly',
    'Start the gateways and send `PUT /v1/connect/mesh-gateway-modes`, or remove the modes',
  ),
  'mesh-authority': action(
    'The leader cannot create the CA, follow the primary datacenter or [use Vault](mesh/vault.md#when-vault-is-sealed-or-unreachable), or the key is missing. Calls go on with the leaves that agents hold',
    'Remove the cause that it names',
  ),
  'mesh-leaf-expiring': action(
    'The agent has failed three times to renew a leaf; at least 7 of its 72 hours are left',
    'Remove the cause that it names, such as a deleted token',
    { followsOutage: true },
  ),
  'mesh-leaf-not-valid': action(
    'A new leaf is not valid yet, or has already expired. The agent asks for another at least once a minute',
    'Correct the clock of this host or of the leader',
  ),
  'mesh-intermediate-expiring': action(
    'The intermediate was not renewed, and 60 % of its life have passed',
    'Check the connection to the primary datacenter or to Vault, and the replication token',
  ),
  'mesh-root-expiring': action(
    'The root expires in 90 days, or in a third of a shorter life',
    '[Rotate the root](mesh/certificates.md#rotate-the-root); that never happens by itself',
  ),
  'mesh-certificate-expiring': action(
    '[A certificate that you supply](mesh/certificates.md#expiry-warnings), such as that of a gateway, expires in 30 days, or in a fifth of a shorter life',
    'Renew the entry or the file that it names',
  ),
  'mesh-root-not-valid': action(
    'The root is not valid yet, because its leader had a wrong clock',
    'Correct the clock, and [rotate the root](mesh/certificates.md#rotate-the-root)',
  ),
  'mesh-root-unusable': action(
    'Some proxies cannot use [the root](mesh/certificates.md#your-own-root) that an earlier release or Consul has stored',
    '[Rotate the root](mesh/certificates.md#rotate-the-root)',
  ),
  'mesh-vault-token-expiring': action(
    'The token for Vault cannot be renewed, and has less than a week and a third of its life left',
    '[Configure](mesh/vault.md#set-it-up) a new token',
  ),
  'mesh-vault-unused': action(
    'The file of this server names Vault, but the cluster has another authority',
    '[Switch to Vault](mesh/vault.md#set-it-up), or correct the file',
  ),
  'mesh-route-unserved': action(
    'An API gateway does not serve a route that names it, or [a rule of that route](reference/mesh-api-gateway.md#status)',
    'Remove the cause that it names, such as the protocol of a service, or delete the route',
  ),
  'proxy-rejected': action(
    '[A proxy](mesh/proxy-status.md) has rejected an update. A service is closed if its rules for access or TLS were rejected',
    'Correct the entry or the registration that causes it',
  ),
  'proxy-outdated': action(
    'A proxy has not followed its agent for 30 s, and keeps its last configuration',
    'Remove the cause that it names, or restart the proxy if it hangs',
    { followsOutage: true },
  ),
  'proxy-refused': action(
    'The token of a proxy was deleted or has lost its rights',
    'Give the token its rights back, or restart the proxy with another',
  ),
  'proxy-deregistered': action(
    'An Envoy still runs without its registration, and keeps its last rules',
    'Stop it, or register it again',
  ),
  'proxy-disconnected': action(
    'A registered proxy has been disconnected for a minute',
    'Start it again, or deregister it',
  ),
} satisfies Record<string, ConditionKind>
