import { randomBytes } from 'node:crypto'
import { parseFlags, type FlagTable } from '../../config/flags.ts'
import { fingerprintOfKey, newClusterKey } from '../../features/enrolment/cluster-key.ts'
import type { Command } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { writeSecretFile } from '../new-file.ts'

const gossipKeyBytes = 32

const flags = {
  cluster: { kind: 'boolean', help: 'Generate a cluster key instead of a key for gossip or backups' },
  out: { kind: 'text', value: 'FILE', help: 'Write the key to this new file (default: standard output)' },
} as const satisfies FlagTable

export const keygen: Command = {
  help: {
    purpose: 'Generates a cluster key, which secures a whole cluster, or a key for gossip or backups.',
    usage: '[flags]',
    examples: [
      ['For the -cluster-key-file flag of every server', '-cluster -out=cluster.key'],
      ['For the -encrypt flag of every agent', ''],
      ['For the -encryption-key-file flag of snapshot agent', '-out=backup.key'],
    ],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { help, problems, values, rest } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    if (values.cluster && rest.length > 0)
      throw new CliError(`Unexpected argument "${rest[0]}"; to write a file, give -out=FILE`)
    const key = values.cluster ? newClusterKey() : randomBytes(gossipKeyBytes).toString('base64')
    if (values.out === undefined) cli.print(`${key}\n`)
    else {
      writeSecretFile(values.out, `${key}\n`)
      cli.print(`Wrote ${values.out}${values.cluster ? adviceFor(key) : '.'}\n`)
    }
    return 0
  },
}

const adviceFor = (key: string): string =>
  ` (fingerprint ${fingerprintOfKey(key)}). Give it only to servers.\n` +
  'Keep a copy apart from your backups: a restore needs both.'
