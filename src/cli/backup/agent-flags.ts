/** The flags of the snapshot agent, with Consul's names. */
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { CliError } from '../cli-error.ts'
import { encryptionFlags } from './encryption.ts'
import { folderStore } from './folder-store.ts'
import type { BackupStore } from './store.ts'

export const scheduleFlags = {
  'config-file': {
    kind: 'list',
    value: 'FILE',
    help: "JSON file in Consul's format, with defaults for these flags; can be repeated",
  },
  interval: {
    kind: 'duration',
    value: 'TIME',
    help: 'Time between backups; 0 takes one backup without a lock and exits (default 1h)',
  },
  retain: { kind: 'number', value: 'COUNT', help: 'How many backups to keep; 0 keeps all (default 30)' },
  ...encryptionFlags,
  'lock-key': {
    kind: 'text',
    value: 'KEY',
    help: 'Only one instance with the same key takes backups (default consul-snapshot/lock)',
  },
  'max-failures': {
    kind: 'number',
    value: 'COUNT',
    help: 'Consecutive failures after which another instance takes over; 0: never (default 3)',
  },
  service: {
    kind: 'text',
    value: 'NAME',
    help: 'Name of the service to register in the catalog (default consul-snapshot)',
  },
  'deregister-after': {
    kind: 'duration',
    value: 'TIME',
    help: 'How long a failed instance stays in the catalog; 0: forever (default 72h)',
  },
  'metrics-addr': {
    kind: 'text',
    value: 'ADDRESS',
    help: 'Address to serve Prometheus metrics on, such as 127.0.0.1:9107 (default: none)',
  },
} as const satisfies FlagTable

export const storeFlags = {
  'local-path': {
    kind: 'text',
    value: 'FOLDER',
    help: 'Directory for the backups, unless a bucket is set (default: the current directory)',
  },
  'aws-s3-bucket': {
    kind: 'text',
    value: 'NAME',
    help: 'Bucket for the backups, in any S3-compatible store',
  },
  'aws-s3-key-prefix': {
    kind: 'text',
    value: 'PREFIX',
    help: 'Key prefix in the bucket (default consul-snapshot)',
  },
  'aws-s3-region': {
    kind: 'text',
    value: 'REGION',
    help: 'Region of the bucket; also AWS_REGION (default us-east-1 if there is an endpoint)',
  },
  'aws-s3-endpoint': {
    kind: 'text',
    value: 'URL',
    help: 'Address of the store; also AWS_S3_ENDPOINT (default: AWS)',
  },
  'aws-s3-force-path-style': {
    kind: 'boolean',
    help: 'Name the bucket in the path instead of the host name (default true with -aws-s3-endpoint)',
  },
  'aws-s3-server-side-encryption': { kind: 'boolean', help: 'Ask S3 to encrypt backups with its own keys' },
  'aws-s3-enable-kms': { kind: 'boolean', help: 'Ask S3 to encrypt backups with a KMS key' },
  'aws-s3-kms-key': {
    kind: 'text',
    value: 'ID',
    help: 'The key for -aws-s3-enable-kms (default: the one that AWS manages)',
  },
  'aws-access-key-id': {
    kind: 'text',
    value: 'ID',
    help: "Access key; also AWS_ACCESS_KEY_ID (default: a web identity, a profile or the host's role)",
  },
  'aws-secret-access-key': { kind: 'text', value: 'SECRET', help: 'Its secret; also AWS_SECRET_ACCESS_KEY' },
  'aws-session-token': {
    kind: 'text',
    value: 'TOKEN',
    help: 'For temporary access keys; also AWS_SESSION_TOKEN',
  },
} as const satisfies FlagTable

type Environment = Readonly<Record<string, string | undefined>>

/** Throws a `CliError` if settings are missing. */
export async function storeOf(
  flags: FlagValues<typeof storeFlags>,
  environment: Environment,
): Promise<BackupStore> {
  const bucket = flags['aws-s3-bucket']
  if (!bucket) return folderStore(flags['local-path'] || '.')
  const endpoint = flags['aws-s3-endpoint'] || environment['AWS_S3_ENDPOINT'] || undefined
  const region =
    flags['aws-s3-region'] || environment['AWS_REGION'] || (endpoint === undefined ? undefined : 'us-east-1')
  if (region === undefined) throw new CliError('-aws-s3-bucket: the region is missing; add -aws-s3-region')
  const keys = keysOf(flags, environment)
  // Other commands do not need these libraries.
  const { s3Store } = await import('./s3-store.ts')
  const { realEnvironment } = await import('../../cloud/ask.ts')
  const settings = {
    bucket,
    keyPrefix: flags['aws-s3-key-prefix'] ?? 'consul-snapshot',
    region,
    endpoint,
    pathStyle: flags['aws-s3-force-path-style'] ?? endpoint !== undefined,
    keys,
    objectHeaders: encryptionHeaders(flags),
  }
  return s3Store(settings, realEnvironment(environment))
}

/** Incomplete credentials are an error, and must not fall back to the host's role. */
function keysOf(flags: FlagValues<typeof storeFlags>, environment: Environment): Environment {
  const id = flags['aws-access-key-id'] || environment['AWS_ACCESS_KEY_ID']
  const secret = flags['aws-secret-access-key'] || environment['AWS_SECRET_ACCESS_KEY']
  const token = flags['aws-session-token'] || environment['AWS_SESSION_TOKEN']
  if ((id || secret || token) && !(id && secret)) {
    throw new CliError(
      '-aws-s3-bucket: the access key is incomplete; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    )
  }
  return { access_key_id: id, secret_access_key: secret, session_token: token }
}

function encryptionHeaders(flags: FlagValues<typeof storeFlags>): Readonly<Record<string, string>> {
  const { 'aws-s3-enable-kms': usesKms, 'aws-s3-kms-key': key } = flags
  const header = 'X-Amz-Server-Side-Encryption'
  if (usesKms) return { [header]: 'aws:kms', ...(key && { [`${header}-Aws-Kms-Key-Id`]: key }) }
  if (key) throw new CliError(`-aws-s3-kms-key=${key}: add -aws-s3-enable-kms`)
  return flags['aws-s3-server-side-encryption'] ? { [header]: 'AES256' } : {}
}
