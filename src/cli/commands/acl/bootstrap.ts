import { readFileSync } from 'node:fs'
import { decodeText } from '../../../formats/text.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'
import { recordCommand } from './record-command.ts'
import { tokenText } from './text.ts'

export const bootstrap = recordCommand({
  purpose: 'Creates the first token of a cluster, which has all permissions. This works only once.',
  usage: '[flags] [FILE | -]',
  examples: [
    ['With a random secret', ''],
    ['With your own secret, from standard input', '-'],
  ],
  flags: {},
  errorPrefix: 'Failed ACL bootstrapping',
  hasArguments: true,
  async find({ args, api, cli }) {
    if (args.length > 1) throw new CliError('This command takes up to one argument')
    const secret = args[0] === undefined ? '' : await readSecret(args[0], cli)
    const body = secret === '' ? undefined : { BootstrapSecret: secret }
    const { ID: _, ...token } = await api.call('PUT /v1/acl/bootstrap', { body })
    return token
  },
  text: tokenText,
})

async function readSecret(file: string, cli: CliEnvironment): Promise<string> {
  try {
    const bytes = file === '-' ? await cli.readInput() : readFileSync(file)
    return decodeText(bytes).trim()
  } catch (error) {
    throw new CliError(`Error reading provided token: ${(error as Error).message}`)
  }
}
