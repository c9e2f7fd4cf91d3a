/** Reads the configuration files of Consul's snapshot agent as flags. */
import { readFileSync } from 'node:fs'
import { isObject } from '../../config/values.ts'
import { parseJson } from '../../formats/json.ts'
import { parseMerging } from '../../formats/members.ts'
import { decodeText } from '../../formats/text.ts'
import { CliError } from '../cli-error.ts'

/** Settings below `snapshot_agent`, and their flags. `undefined`: has no effect. */
const settings: Readonly<Record<string, string | undefined>> = {
  http_addr: 'http-addr',
  token: 'token',
  datacenter: 'datacenter',
  ca_file: 'ca-file',
  ca_path: 'ca-path',
  cert_file: 'client-cert',
  key_file: 'client-key',
  tls_server_name: 'tls-server-name',
  license_path: undefined,
  'log.level': undefined,
  'log.enable_syslog': undefined,
  'log.syslog_facility': undefined,
  'snapshot.interval': 'interval',
  'snapshot.retain': 'retain',
  'snapshot.stale': 'stale',
  'snapshot.service': 'service',
  'snapshot.deregister_after': 'deregister-after',
  'snapshot.lock_key': 'lock-key',
  'snapshot.max_failures': 'max-failures',
  'snapshot.local_scratch_path': undefined,
  'snapshot.encryption_key_file': 'encryption-key-file',
  'snapshot.metrics_addr': 'metrics-addr',
  'local_storage.path': 'local-path',
  'aws_storage.access_key_id': 'aws-access-key-id',
  'aws_storage.secret_access_key': 'aws-secret-access-key',
  'aws_storage.session_token': 'aws-session-token',
  'aws_storage.s3_region': 'aws-s3-region',
  'aws_storage.s3_endpoint': 'aws-s3-endpoint',
  'aws_storage.s3_bucket': 'aws-s3-bucket',
  'aws_storage.s3_key_prefix': 'aws-s3-key-prefix',
  'aws_storage.s3_force_path_style': 'aws-s3-force-path-style',
  'aws_storage.s3_server_side_encryption': 'aws-s3-server-side-encryption',
  'aws_storage.s3_enable_kms': 'aws-s3-enable-kms',
  'aws_storage.s3_kms_key': 'aws-s3-kms-key',
}

/** Throws a `CliError` for a file that cannot be used. Empty values are defaults, as in Consul. */
export function flagsIn(file: string): readonly string[] {
  const printError = (reason: string): never => {
    throw new CliError(`-config-file=${file}: ${reason}`)
  }
  const found: string[] = []
  const take = (value: unknown, path: string): void => {
    if (Array.isArray(value)) {
      if (value.length > 1) printError(`${path} has ${value.length} entries; only one is supported`)
      value.forEach((one) => take(one, path))
    } else if (isObject(value)) {
      for (const [name, inner] of Object.entries(value)) take(inner, path === '' ? name : `${path}.${name}`)
    } else if (value !== '' && value !== null) {
      const name = path.replace(/^backup_destinations\./, '')
      // An unsupported feature is harmless while it is disabled.
      if (!Object.hasOwn(settings, name) && value !== false)
        printError(`snapshot_agent.${path} is not supported`)
      if (settings[name] !== undefined) found.push(`-${settings[name]}=${value as string | number | boolean}`)
    }
  }
  const content = read(file, printError)
  if (!isObject(content) || !isObject(content['snapshot_agent']))
    printError('expected an object "snapshot_agent"')
  else take(content['snapshot_agent'], '')
  return found
}

function read(file: string, printError: (reason: string) => never): unknown {
  try {
    const text = decodeText(readFileSync(file))
    parseJson(text)
    // A second `snapshot` block must not drop the encryption key of the first.
    return parseMerging(text)
  } catch (error) {
    return printError((error as Error).message)
  }
}
