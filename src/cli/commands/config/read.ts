import { exactText } from '../../../formats/exact-json.ts'
import { printable } from '../../../formats/printable.ts'
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'

const kindFlag = {
  kind: 'text',
  value: 'KIND',
  help: 'The kind, such as service-defaults; required',
} as const

export const read = agentCommand({
  purpose: 'Prints a config entry as JSON.',
  usage: '[flags] -kind=KIND -name=NAME',
  examples: [['Show the defaults of a service', '-kind=service-defaults -name=web']],
  flags: {
    kind: kindFlag,
    name: { kind: 'text', value: 'NAME', help: 'The name of the entry; required' },
    ...clusterFlags,
  },
  errorPrefix: 'Error reading config entry',
  async run({ flags: { kind, name }, api, cli }) {
    if (!kind) throw new CliError('Must specify the -kind parameter')
    if (!name) throw new CliError('Must specify the -name parameter')
    cli.print(`${exactText(await api.call('GET /v1/config/{kind}/{name}', { path: { kind, name } }), 4)}\n`)
  },
})

export const list = agentCommand({
  purpose: 'Prints the names of the config entries of one kind.',
  usage: '[flags] -kind=KIND',
  examples: [
    ['List the services with routes', '-kind=service-router'],
    ['List the services that speak HTTP', `-kind=service-defaults -filter='Protocol == "http"'`],
  ],
  flags: {
    kind: kindFlag,
    filter: { kind: 'text', value: 'EXPRESSION', help: 'Only the entries that match' },
    ...clusterFlags,
  },
  errorPrefix: 'Error listing config entries',
  async run({ flags: { kind, filter }, api, cli }) {
    if (!kind) throw new CliError('Must specify the -kind parameter')
    const entries = await api.call('GET /v1/config/{kind}', { path: { kind }, query: { filter } })
    cli.print(entries.map(({ Name = kind }) => `${printable(Name)}\n`).join(''))
  },
})
