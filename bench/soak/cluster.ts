/** Three servers and two client agents with every feature enabled. */
import { execFileSync } from 'node:child_process'
import { randomBytes, randomUUID } from 'node:crypto'
import { tryLock } from '../../test/support/port-lock.ts'
import { BenchCluster } from '../clusters.ts'
import { steadyProduct } from '../products.ts'
import { shortenedSettings } from './shortened.ts'
import { oneTurnAhead } from './rotation.ts'

/** Tests claim their subnets outside 127.0.0.0/16, and no unit test names this one. */
const net = 58
/** Of the instances, also those whose hosts have no agent. Nothing listens there. */
export const instanceAddress = `127.0.${net}.100`
export const httpsPort = 8_501
export const xdsPort = 8_502

const token = randomUUID()
const common = [
  'performance.raft_multiplier = 10',
  'performance.rpc_hold_timeout = "14s"',
  `encrypt = "${randomBytes(32).toString('base64')}"`,
  `ports { https = ${httpsPort}, grpc = ${xdsPort} }`,
  `acl { enabled = true, default_policy = "deny", tokens { default = "${token}" } }`,
  'tls.internal_rpc.verify_server_hostname = true',
  'log_rotate_bytes = 262144',
  'log_rotate_max_files = 2',
  ...shortenedSettings,
]

/** HCL has no dots in names. */
const asBlocks = (setting: string): string =>
  setting.replace(/^(\w+)\.(.*)/, (_, block: string, rest: string) => `${block} { ${asBlocks(rest)} }`)

/** Lasts until this process ends. A second soak would send its load to the agents of the first. */
export async function lockNet(): Promise<void> {
  if (!(await tryLock(`127.0.${net}.254`, 8_299)))
    throw new Error(`another soak uses 127.0.${net}.0/24; wait for its end, or stop it`)
}

/** Creates the certificates in `folder`. Notifications go to `receiver`. */
export function clusterWithEveryFeature(program: string, folder: string, receiver: string): BenchCluster {
  execFileSync(program, ['tls', 'ca', 'create'], { cwd: folder })
  execFileSync(program, ['tls', 'cert', 'create', '-server'], { cwd: folder })
  const onServers = [
    `acl.tokens.initial_management = "${token}"`,
    `tls.defaults.cert_file = "${folder}/dc1-server-consul-0.pem"`,
    `tls.defaults.key_file = "${folder}/dc1-server-consul-0-key.pem"`,
    'auto_encrypt.allow_tls = true',
    `cluster_services { enabled = true, allowed_cidrs = ["${instanceAddress}/32"] }`,
    `watches = [{ type = "health_changes", name = "soak", for = "2s", http_handler_config { path = "${receiver}" } }]`,
  ]
  const product = steadyProduct(program)
  const args: typeof product.args = (place) => {
    const settings = [
      ...common,
      ...(place.number <= 3 ? onServers : ['auto_encrypt.tls = true']),
      `tls.defaults.ca_file = "${folder}/consul-agent-ca.pem"`,
      `audit { enabled = true, sink "main" { path = "${place.dataDir}/audit.json", rotate_bytes = 262144, rotate_max_files = 2 } }`,
    ]
    const log = ['-log-level=info', `-log-file=${place.dataDir}/agent.log`]
    const rotation = place.number === place.hosts.length ? [oneTurnAhead] : []
    const hcl = settings.map((setting) => `-hcl=${asBlocks(setting)}`)
    return [...product.args(place), ...log, ...rotation, ...hcl]
  }
  return new BenchCluster({ ...product, args }, net, 2)
}
