import type { Namespace, NamespaceInput } from '../../../../sdk/src/gen/api.ts'
import { locate, type Located, type Sent } from '../../../../sdk/src/transport/request.ts'
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand, type Call } from '../../command.ts'
import { printWarnings } from '../../warnings.ts'
import { loadFile } from '../config/files.ts'
import { definitionFlags, definitionIn, definitionOf, mergeFlags, nameIn } from './definition.ts'
import { formatterOf, metaAlias, outputFlags } from './output.ts'
import { namespacePath, onlyArgument, readNamespace } from './read.ts'

const { datacenter } = clusterFlags

export const create = agentCommand({
  purpose: 'Creates a namespace, or replaces the description and metadata of an existing one.',
  usage: '-name=NAME [flags]',
  examples: [
    ['Create an environment', '-name=dev'],
    ['Create one with a limit', '-name=beta -description="Release candidates" -max-bytes=64MiB'],
  ],
  flags: { ...definitionFlags, ...outputFlags, datacenter },
  errorPrefix: 'Error creating namespace',
  async run(call) {
    await save(call, locate('PUT /v1/namespace'), definitionOf(call.flags))
    call.cli.printError(
      "Programs that name no namespace use their agent's default; namespace_listeners gives them a port, and strict_namespaces refuses them.",
    )
  },
})

export const update = agentCommand({
  purpose: 'Changes a namespace, and keeps what no flag names.',
  usage: '-name=NAME [flags]',
  examples: [
    ['Raise its limit', '-name=dev -max-bytes=128MiB'],
    ['Mark it as production', '-name=prod -production'],
    ['Add metadata', '-name=dev -merge-meta -meta=team=shop'],
  ],
  flags: { ...definitionFlags, ...mergeFlags, ...outputFlags, datacenter },
  errorPrefix: 'Error updating namespace',
  async run(call) {
    const name = nameIn(call.flags)
    await save(
      call,
      locate('PUT /v1/namespace/{name}', { path: namespacePath(name) }),
      definitionOf(call.flags, await readNamespace(call.api, name)),
    )
  },
})

export const write = agentCommand({
  purpose: 'Creates a namespace, or replaces its definition, from a file in HCL or JSON.',
  usage: '[flags] FILE | -',
  examples: [['Apply a file', 'dev.hcl']],
  flags: { ...outputFlags, ...metaAlias, datacenter },
  errorPrefix: 'Error writing namespace',
  async run(call) {
    const file = onlyArgument(call.args, 'FILE')
    const bytes = await loadFile(file, call.cli)
    await save(call, locate('PUT /v1/namespace'), definitionIn(bytes, file === '-' ? 'standard input' : file))
  },
})

export const remove = agentCommand({
  purpose:
    'Deletes a namespace in this datacenter, unless it is marked as production, or production uses its services.',
  usage: '[flags] NAME',
  examples: [
    ['Delete an empty one', 'dev'],
    ['Delete one with all its data', '-force dev'],
  ],
  flags: {
    force: { kind: 'boolean', help: 'Also delete its instances, keys, sessions and peerings' },
    datacenter,
  },
  errorPrefix: 'Error deleting namespace',
  async run({ flags: { force }, args, api, cli }) {
    const name = onlyArgument(args, 'NAME')
    // Deleting a missing one succeeds, but a mistyped name must not look deleted.
    const { status } = await api.send('GET /v1/namespace/{name}', { path: namespacePath(name), accept: 404 })
    printWarnings(cli, await api.send('DELETE /v1/namespace/{name}', { path: { name }, query: { force } }))
    cli.print(status === 404 ? `There was no namespace ${name}\n` : `Deleted namespace: ${name}\n`)
  },
})

async function save(
  { flags, api, cli }: Call<typeof outputFlags>,
  place: Located<Namespace>,
  body: Sent<NamespaceInput>,
): Promise<void> {
  const format = formatterOf(flags)
  const response = await api.sendTo({ ...place, body })
  cli.print(format(response.json()))
  printWarnings(cli, response)
}
