import type { Entry } from './command.ts'
import { aclCommands } from './commands/acl/table.ts'
import { enrolmentCommands } from './commands/enrolment/table.ts'
import { kvCommands } from './commands/kv-table.ts'
import { meshCommands } from './commands/mesh-table.ts'
import { namespaceCommands } from './commands/namespace/table.ts'
import { operatorCommands } from './commands/operator-table.ts'
import { peeringCommands, sharingCommands } from './commands/peering/table.ts'
import { snapshotCommands } from './commands/snapshot-table.ts'

/** Every command by its full name, in the order of help. */
export const commandTable: Readonly<Record<string, Entry>> = {
  agent: { purpose: 'Run an agent', load: async () => (await import('./commands/agent.ts')).agent },
  members: {
    purpose: 'List the members of the cluster',
    load: async () => (await import('./commands/members.ts')).members,
  },
  join: {
    purpose: 'Join the cluster of other agents',
    load: async () => (await import('./commands/join.ts')).join,
  },
  leave: {
    purpose: 'Leave the cluster and stop',
    load: async () => (await import('./commands/leave.ts')).leave,
  },
  'force-leave': {
    purpose: 'Remove a failed member from the cluster',
    load: async () => (await import('./commands/leave.ts')).forceLeave,
  },
  event: {
    purpose: 'Send an event to agents',
    load: async () => (await import('./commands/event.ts')).event,
  },
  exec: {
    purpose: 'Run a command on many hosts',
    load: async () => (await import('./commands/exec.ts')).exec,
  },
  rtt: {
    purpose: 'Estimate the round-trip time between two nodes',
    load: async () => (await import('./commands/rtt.ts')).rtt,
  },
  reload: {
    purpose: "Reload the agent's configuration",
    load: async () => (await import('./commands/reload.ts')).reload,
  },
  validate: {
    purpose: 'Check configuration files',
    load: async () => (await import('./commands/validate.ts')).validate,
  },
  info: {
    purpose: "Print the agent's internal state",
    load: async () => (await import('./commands/info.ts')).info,
  },
  keygen: {
    purpose: 'Generate a cluster key, or a key for gossip encryption',
    load: async () => (await import('./commands/keygen.ts')).keygen,
  },
  ...enrolmentCommands,
  keyring: {
    purpose: 'List or change the gossip encryption keys',
    load: async () => (await import('./commands/keyring.ts')).keyring,
  },
  lock: {
    purpose: 'Run a program while holding a lock',
    load: async () => (await import('./commands/lock.ts')).lock,
  },
  watch: {
    purpose: 'Run a program when data changes',
    load: async () => (await import('./commands/watch.ts')).watch,
  },
  maint: {
    purpose: 'Put a node or a service into maintenance mode, or end it',
    load: async () => (await import('./commands/maint.ts')).maint,
  },
  monitor: {
    purpose: "Stream the agent's log",
    load: async () => (await import('./commands/monitor.ts')).monitor,
  },
  debug: {
    purpose: 'Record diagnostics for a while',
    load: async () => (await import('./commands/debug.ts')).debug,
  },
  ...namespaceCommands,
  ...kvCommands,
  'catalog nodes': {
    purpose: 'List nodes',
    load: async () => (await import('./commands/catalog.ts')).catalogNodes,
  },
  'catalog services': {
    purpose: 'List services',
    load: async () => (await import('./commands/catalog.ts')).catalogServices,
  },
  'catalog consumers': {
    purpose: 'List the consumers of a service or key',
    load: async () => (await import('./commands/consumers.ts')).catalogConsumers,
  },
  'catalog datacenters': {
    purpose: 'List datacenters',
    load: async () => (await import('./commands/catalog.ts')).catalogDatacenters,
  },
  'services register': {
    purpose: 'Register services with the agent',
    load: async () => (await import('./commands/services.ts')).servicesRegister,
  },
  'services deregister': {
    purpose: 'Remove services from the agent',
    load: async () => (await import('./commands/services.ts')).servicesDeregister,
  },
  'checks run': {
    purpose: 'Run a health check now',
    load: async () => (await import('./commands/checks.ts')).checksRun,
  },
  'services override': {
    purpose: 'Change weights, tags or metadata of instances on any host',
    load: async () => (await import('./commands/override.ts')).servicesOverride,
  },
  ...sharingCommands,
  ...peeringCommands,
  'notifications list': {
    purpose: 'List the watches that send notifications, with their problems',
    load: async () => (await import('./commands/notifications.ts')).notificationsList,
  },
  'notifications test': {
    purpose: "Send a test message and print the receiver's response",
    load: async () => (await import('./commands/notifications.ts')).notificationsTest,
  },
  'notifications silence': {
    purpose: 'Silence notifications for a service or node, or list silences',
    load: async () => (await import('./commands/silences.ts')).notificationsSilence,
  },
  'health services': {
    purpose: 'Print the state of each service',
    load: async () => (await import('./commands/health-services.ts')).healthServices,
  },
  'health dismiss': {
    purpose: 'Dismiss a service that is gone',
    load: async () => (await import('./commands/health-services.ts')).healthDismiss,
  },
  'health history': {
    purpose: 'Print health changes',
    load: async () => (await import('./commands/health-history.ts')).healthHistory,
  },
  'health traffic-changes': {
    purpose: 'Print who changed intentions, entries and overrides',
    load: async () => (await import('./commands/health-traffic-changes.ts')).healthTrafficChanges,
  },
  ...operatorCommands,
  ...aclCommands,
  ...snapshotCommands,
  ...meshCommands,
  migrate: {
    purpose: 'Move a Consul cluster to this one',
    load: async () => (await import('./commands/migrate.ts')).migrate,
  },
  'tls ca create': {
    purpose: 'Create a certificate authority for the agents',
    load: async () => (await import('./commands/tls/ca-create.ts')).caCreate,
  },
  'tls cert create': {
    purpose: 'Create a certificate for an agent or the CLI',
    load: async () => (await import('./commands/tls/cert-create.ts')).certCreate,
  },
  'completion install': {
    purpose: 'Install shell completion',
    load: async () => (await import('./commands/completion.ts')).install,
  },
  'completion uninstall': {
    purpose: 'Remove shell completion',
    load: async () => (await import('./commands/completion.ts')).uninstall,
  },
  'completion words': {
    purpose: 'Print completions, for shells',
    load: async () => (await import('./commands/completion.ts')).wordsOf(commandTable),
  },
  version: {
    purpose: 'Print the version',
    load: async () => (await import('./commands/version.ts')).version,
  },
}
