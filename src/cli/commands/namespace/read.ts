import type { Namespace } from '../../../../sdk/src/gen/api.ts'
import { namespaceFault, onlyNamespaceHeader } from '../../../domain/namespace.ts'
import { clusterFlags, observing, type AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { agentCommand, expectNoFlags } from '../../command.ts'
import { formatterOf, metaAlias, outputFlags } from './output.ts'

const readFlags = { ...outputFlags, ...metaAlias, ...clusterFlags }

export const read = agentCommand({
  purpose: 'Prints a namespace; with operator:read, also its usage.',
  usage: '[flags] NAME',
  examples: [['See how full dev is', 'dev']],
  flags: readFlags,
  errorPrefix: 'Error reading namespace',
  async run({ flags, args, api, cli }) {
    cli.print(formatterOf(flags)(await readNamespace(api, onlyArgument(args, 'NAME'))))
  },
})

export const list = agentCommand({
  purpose: 'Lists the namespaces in which the token has a right; with operator:read, all and their usage.',
  usage: '[flags]',
  examples: [['List them as JSON', '-format=json']],
  flags: readFlags,
  errorPrefix: 'Error listing namespaces',
  async run({ flags, api, cli }) {
    cli.print(formatterOf(flags)(await listNamespaces(api)))
  },
})

export function onlyArgument(args: readonly string[], what: string): string {
  expectNoFlags(args)
  if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
  if (!args[0]) throw new CliError(`Missing ${what} argument`)
  return args[0]
}

export function namespacePath(name: string): { readonly name: string } {
  const fault = namespaceFault(name)
  if (fault) throw new CliError(fault)
  return { name }
}

/** A fixed port gives all only to an observer. Elsewhere the read must count, for the trial mode of ACLs. */
export async function listNamespaces(api: AgentApi): Promise<readonly Namespace[]> {
  const { json, headers } = await api.send('GET /v1/namespaces')
  return onlyNamespaceHeader.toLowerCase() in headers ? api.call('GET /v1/namespaces', observing) : json()
}

export async function readNamespace(api: AgentApi, name: string): Promise<Namespace> {
  const found = await api.find('GET /v1/namespace/{name}', { path: namespacePath(name) })
  if (found) return found
  // This fails at an agent without namespaces, whose 404 says nothing about the name.
  const names = (await listNamespaces(api)).map(({ Name }) => Name)
  throw new CliError(`Namespace "${name}" does not exist; known are: ${names.join(', ') || 'none'}`)
}
