import { thisHost } from '../../config/host.ts'
import { parseFlags, type FlagTable } from '../../config/flags.ts'
import { loadConfig } from '../../config/load.ts'
import { schema } from '../../features/features.ts'
import { tlsWarnings } from '../../config/tls-dates.ts'
import { readTlsFiles } from '../../config/tls-files.ts'
import { trustWarnings } from '../../config/tls-trust.ts'
import type { Command } from '../command.ts'
import { CliError } from '../cli-error.ts'
import { tlsOf } from '../../config/tls-ports.ts'

const flags = {
  quiet: { kind: 'boolean', help: 'Print nothing if the configuration is valid' },
  'config-format': {
    kind: 'text',
    value: 'FORMAT',
    help: 'Read all files as hcl or json, regardless of their names',
  },
} as const satisfies FlagTable

export const validate: Command = {
  help: {
    purpose: 'Checks configuration files and reports every error in them.',
    usage: '[flags] FILE_OR_FOLDER...',
    examples: [
      ['Check a directory before the agent loads it', '/etc/consul.d'],
      ['Check two paths in a script', '-quiet agent.hcl services'],
    ],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { values, rest, help, problems } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    if (rest.length === 0) throw new CliError('Must specify at least one config file or directory')
    const format = values['config-format']
    const files = rest.map((path) => `-config-file=${path}`)
    const loaded = loadConfig([...(format ? [`-config-format=${format}`] : []), ...files], thisHost(), schema)
    if (!loaded.config) {
      const [first, ...others] = loaded.problems
      throw new CliError([`Config validation failed: ${first}`, ...others].join('\n'))
    }
    if (values.quiet) return 0
    // Only warnings: the files may be on another host.
    const { config } = loaded
    const tls = tlsOf(config)
    const trust = await trustWarnings(tls, readTlsFiles(tls.internalRpc).settings)
    const certificates = [...tlsWarnings(tls, Date.now()), ...trust]
    const notes = schema.features.flatMap((feature) => feature.notes?.(config) ?? [])
    for (const warning of [...loaded.warnings, ...certificates, ...notes]) cli.printError(warning)
    cli.print('Configuration is valid!\n')
    return 0
  },
}
