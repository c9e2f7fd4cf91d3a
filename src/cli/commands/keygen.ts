import { randomBytes } from 'node:crypto'
import { parseFlags } from '../../config/flags.ts'
import type { Command } from '../command.ts'
import { CliError } from '../cli-error.ts'

const keyBytes = 32

export const keygen: Command = {
  help: {
    purpose: 'Generates a key for gossip encryption.',
    usage: '[flags]',
    examples: [['Generate a key for the -encrypt flag of every agent', '']],
    flags: {},
  },
  async run(argv, cli) {
    const { help, problems } = parseFlags(argv, {})
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    cli.print(`${randomBytes(keyBytes).toString('base64')}\n`)
    return 0
  },
}
