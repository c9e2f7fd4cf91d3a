/** Settings for the role and the identity of this agent, and for its process. */
import { namespaceListenersSetting } from './namespace-listeners.ts'
import { defaultNamespaceSetting, portRuleSetting } from './namespace.ts'
import { labelFault } from '../domain/dns-label.ts'
import { metadataFault, metadataPairsMax } from '../domain/metadata.ts'
import { isUuid } from '../domain/uuid.ts'
import { consulVersion } from '../base/version.ts'
import { negated } from './converters.ts'
import { ui } from './http.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'
import { watches } from './watches.ts'

export const server = setting('server', {
  kind: 'boolean',
  inDev: true,
  flag: 'server',
  help: 'Run as a server, which votes and stores the state of the cluster',
  debug: 'ServerMode',
})

const bootstrapSettings = {
  expect: setting('bootstrap_expect', {
    kind: 'number',
    min: 0,
    flag: 'bootstrap-expect',
    value: 'COUNT',
    help: 'Form a new cluster once this many servers have joined',
    example: '3',
  }),
  bootstrap: setting('bootstrap', {
    kind: 'boolean',
    flag: 'bootstrap',
    help: 'Form a new cluster with this agent as its first server',
  }),
}

const snapshotSettings = {
  file: setting('bootstrap_snapshot', {
    kind: 'text',
    flag: 'bootstrap-snapshot',
    value: 'FILE',
    help: 'Snapshot that a new cluster starts from; an existing cluster ignores it',
    example: '"/var/backups/consul.snap"',
    only: 'servers',
  }),
  keyFile: setting('bootstrap_snapshot_key_file', {
    kind: 'text',
    flag: 'bootstrap-snapshot-key-file',
    value: 'FILE',
    help: 'File with the key of that snapshot, if it is encrypted',
    example: '"/etc/proconsul/backup.key"',
    only: 'servers',
  }),
}

export const datacenter = setting('datacenter', {
  kind: 'text',
  default: 'dc1',
  flag: 'datacenter',
  value: 'NAME',
  help: 'Datacenter of this agent',
  example: '"eu-west"',
  convert: datacenterName,
})

export const aclDatacenter = setting('acl_datacenter', {
  kind: 'text',
  help: 'Legacy alias for primary_datacenter, which also enables access control',
  example: '"eu-west"',
})

export const nodeSettings = {
  server,
  defaultNamespace: defaultNamespaceSetting,
  /** That of the ordinary ports. */
  portRule: portRuleSetting,
  namespaceListeners: namespaceListenersSetting,
  /** A single server in memory, without a data directory. */
  dev: rule({}, (_, { dev }) => dev, { debug: 'DevMode' }),
  /** 0: never bootstrap; 1: form a cluster alone. */
  bootstrapExpect: rule(bootstrapSettings, resolveBootstrap),
  bootstrapSnapshot: rule(snapshotSettings, ({ file, keyFile }) =>
    file === undefined ? undefined : { file, keyFile },
  ),
  /** Undefined only with `dev`. */
  dataDir: setting('data_dir', {
    kind: 'text',
    flag: 'data-dir',
    value: 'FOLDER',
    help: "Directory for this agent's state",
    example: '"/var/lib/proconsul"',
    convert: dataDir,
    debug: 'DataDir',
  }),
  datacenter,
  ui,
  nodeName: setting('node_name', {
    kind: 'text',
    default: hostName,
    defaultMeans: 'the host name',
    flag: 'node',
    value: 'NAME',
    help: 'Node name, unique in the cluster',
    example: '"web-1"',
    convert: nodeName,
  }),
  /** Undefined: see identity.ts. */
  nodeId: setting('node_id', {
    kind: 'text',
    defaultMeans: 'a random one, saved in the data directory',
    flag: 'node-id',
    value: 'UUID',
    help: 'Node ID',
    example: '"55a061af-9a6d-9747-2c0a-19e778904ade"',
    convert: nodeId,
  }),
  nodeMeta: setting('node_meta', {
    kind: 'pairs',
    flag: 'node-meta',
    value: 'KEY:VALUE',
    help: 'Metadata of this node; can be repeated',
    example: '{ rack = "a1" }',
    reloads: true,
    convert: nodeMeta,
  }),
  primaryDatacenter: rule(
    {
      primary: setting('primary_datacenter', {
        kind: 'text',
        defaultMeans: 'datacenter',
        help: 'Datacenter that stores the policies, roles and global tokens of all datacenters, and their mesh CA and config entries',
        example: '"eu-west"',
      }),
      older: aclDatacenter,
    },
    ({ primary, older }, resolver) => {
      if (primary) return datacenterName(primary, resolver, 'primary_datacenter')
      return older ? datacenterName(older, resolver, aclDatacenter.key) : resolver.get(datacenter)
    },
  ),
}

export const processSettings = {
  watches,
  remoteExec: setting('disable_remote_exec', {
    kind: 'boolean',
    default: true,
    help: 'Reject commands sent with proconsul exec',
    convert: negated,
    debug: (isOn) => ({ DisableRemoteExec: !isOn }),
  }),
  autoReload: setting('auto_reload_config', {
    kind: 'boolean',
    flag: 'auto-reload-config',
    help: 'Reload the configuration when one of its files changes',
    debug: 'AutoReloadConfig',
  }),
  pidFile: setting('pid_file', {
    kind: 'text',
    flag: 'pid-file',
    value: 'FILE',
    help: 'File to write the process ID to',
    example: '"/run/proconsul/agent.pid"',
    debug: 'PidFile',
  }),
}

function hostName({ host: { name }, hostReadings }: Resolver): string {
  hostReadings.push({ kind: 'name', name })
  return name
}

function nodeName(name: string, { problems, warnings }: Resolver): string {
  if (name === '') problems.push('node_name cannot be empty; set a name with -node')
  const fault = labelFault(name)
  if (fault) warnings.push(`Node name "${name}" ${fault}`)
  return name
}

function nodeId(text: string | undefined, { problems }: Resolver): string | undefined {
  const id = text?.toLowerCase()
  if (id !== undefined && !isUuid(id))
    problems.push(`specified NodeID is invalid: "${id}" is not a UUID; remove -node-id to generate one`)
  return id
}

/** The metadata must fit into the gossip tags of this agent. */
const datacenterLengthMax = 128

function datacenterName(text: string, { problems }: Resolver, key: string): string {
  const name = text.toLowerCase()
  if (!/^[a-z0-9_-]+$/.test(name)) problems.push(`${key} cannot be "${name}". Please use only [a-z0-9-_]`)
  if (name.length > datacenterLengthMax)
    problems.push(`${key} has ${name.length} characters; at most ${datacenterLengthMax} are allowed`)
  return name
}

type Metadata = Readonly<Record<string, string>>

function nodeMeta(meta: Metadata, { problems }: Resolver): Metadata {
  const pairs = Object.entries(meta)
  if (pairs.length > metadataPairsMax)
    problems.push(`node_meta invalid: ${pairs.length} pairs; at most ${metadataPairsMax} are allowed`)
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault)
      problems.push(`node_meta invalid: Couldn't load metadata pair ('${key}', '${value}'): ${fault}`)
  }
  return { 'consul-network-segment': '', 'consul-version': consulVersion, ...meta }
}

function resolveBootstrap(
  { expect = 0, bootstrap }: Resolved<typeof bootstrapSettings>,
  resolver: Resolver,
): number {
  const { problems, warnings, dev } = resolver
  const isServer = resolver.get(server)
  const alone = bootstrap || expect === 1
  if (alone && !isServer) problems.push(`'bootstrap = true' requires 'server = true'; add -server`)
  if (expect <= 1) return alone || (dev && isServer) ? 1 : 0
  if (dev) problems.push(`'bootstrap_expect > 0' not allowed in dev mode; remove -dev or -bootstrap-expect`)
  else if (!isServer) problems.push(`'bootstrap_expect > 0' requires 'server = true'; add -server`)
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

function dataDir(folder: string | undefined, { dev, choices, problems }: Resolver): string | undefined {
  if (dev) return undefined
  if (folder === undefined && !choices.isIncomplete)
    problems.push(
      'data_dir cannot be empty; set a directory with -data-dir, or use -dev to keep all data in memory',
    )
  return folder
}
