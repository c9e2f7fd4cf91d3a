import { parseFlags, type FlagTable } from '../../config/flags.ts'
import { consulVersion, version as ownVersion } from '../../base/version.ts'
import type { Command } from '../command.ts'
import { CliError } from '../cli-error.ts'

const flags = {
  format: { kind: 'text', value: 'FORMAT', help: 'pretty or json (default pretty)' },
} as const satisfies FlagTable

const protocol =
  'Protocol 2 spoken by default, understands 2 to 3 ' +
  '(agent will automatically use protocol >2 when speaking to compatible agents)'

export const version: Command = {
  help: {
    purpose:
      'Prints the version of this program and its runtime, and the Consul version it is compatible with.',
    usage: '[flags]',
    examples: [['Print machine-readable JSON', '-format=json']],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { values, help, problems } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    const { format = 'pretty' } = values
    if (!/^(pretty|json)$/.test(format))
      throw new CliError(`Unknown format: ${format}; choose pretty or json`)
    const { node, openssl } = process.versions
    const system = `${process.platform}/${process.arch}`
    const asConsul = [`Consul v${consulVersion}`, `Proconsul v${ownVersion}`]
    const runtime = `Node.js v${node} (OpenSSL ${openssl}, ${system})`
    if (format === 'json') {
      const facts = { Version: consulVersion, Revision: '', Prerelease: '', Proconsul: ownVersion }
      const Runtime = { Node: node, OpenSSL: openssl, System: system }
      cli.print(
        `${JSON.stringify({ ...facts, Runtime, RPC: { Default: 2, Min: 2, Max: 3 } }, undefined, 2)}\n`,
      )
    } else if (cli.program === 'consul') {
      cli.print(`${asConsul.join('\n')}\n${runtime}\n${protocol}\n\n`)
    } else {
      cli.print(`Proconsul v${ownVersion}\nCompatible with Consul v${consulVersion}\n${runtime}\n`)
    }
    return 0
  },
}
