import { readFileSync } from 'node:fs'
import type { CaConfiguration } from '../../../../sdk/src/gen/api.ts'
import { parseJson } from '../../../formats/json.ts'
import { decodeText } from '../../../formats/text.ts'
import { isObject, type Block } from '../../../config/values.ts'
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { printWarnings } from '../../warnings.ts'

export const getConfig = agentCommand({
  purpose: 'Prints the CA configuration as JSON, without the private key.',
  usage: '[flags]',
  examples: [['Save it, to change it', '> ca.json']],
  flags: clusterFlags,
  errorPrefix: 'Error querying CA configuration',
  async run({ api, cli }) {
    cli.print(`${JSON.stringify(await api.call('GET /v1/connect/ca/configuration'), undefined, '\t')}\n`)
  },
})

export const setConfig = agentCommand({
  purpose: 'Replaces the CA configuration. A different key or key type rotates the root.',
  usage: '[flags] -config-file=FILE',
  examples: [['Apply the edited output of get-config', '-config-file=ca.json']],
  flags: {
    'config-file': { kind: 'text', value: 'FILE', help: 'JSON with Provider and Config; required' },
    'force-without-cross-signing': {
      kind: 'boolean',
      help: 'Rotate even if the old root cannot sign the new one; calls may fail until all proxies know the new root',
    },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error setting CA configuration',
  async run({ flags, api, cli }) {
    if (!flags['config-file']) throw new CliError('The -config-file flag is required')
    // The output of get-config may contain this field from an earlier rotation, so only the flag counts.
    const fields = Object.entries(readConfiguration(flags['config-file'])).filter(
      ([name]) => !/^force_?without_?cross_?signing$/i.test(name),
    )
    const ForceWithoutCrossSigning = flags['force-without-cross-signing'] ?? false
    const response = await api.send('PUT /v1/connect/ca/configuration', {
      body: { ...Object.fromEntries(fields), ForceWithoutCrossSigning } as CaConfiguration,
    })
    printWarnings(cli, response)
    cli.print('Configuration updated!\n')
  },
})

function readConfiguration(file: string): Block {
  let json: unknown
  try {
    json = parseJson(decodeText(readFileSync(file)))
  } catch (error) {
    const step = error instanceof SyntaxError ? `parsing config file: ${file}` : 'reading config file'
    throw new CliError(`Error ${step}: ${(error as Error).message}`)
  }
  if (isObject(json)) return json
  throw new CliError(`Error parsing config file: ${file} must contain an object with Provider and Config`)
}
