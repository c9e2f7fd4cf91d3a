import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { withoutEmptyParts } from '../keys.ts'
import { CliError } from '../cli-error.ts'
import { expectNamedNamespaceFor, inNamespace } from '../namespaces.ts'

export const kvDelete = agentCommand({
  purpose: 'Deletes a key, or all keys that begin with a prefix.',
  usage: '[flags] KEY',
  examples: [
    ['Delete one key', 'config/port'],
    ['Delete all keys that begin with config/', '-recurse config/'],
    ['Erase a secret that was written by mistake', '-purge config/password'],
  ],
  flags: {
    recurse: { kind: 'boolean', help: 'Delete all keys that begin with KEY, or all keys if KEY is omitted' },
    purge: { kind: 'boolean', help: 'Also erase the earlier versions, even of keys that no longer exist' },
    cas: { kind: 'boolean', help: 'Delete only if the ModifyIndex of the key is -modify-index' },
    'modify-index': { kind: 'number', value: 'INDEX', help: 'Expected ModifyIndex' },
    ...clusterFlags,
  },
  errorPrefix: 'Error! Failed deleting key',
  async run({ flags, args, api, cli }) {
    if (args.length > 1) throw new CliError(`Error! Too many arguments (expected 1, got ${args.length})`)
    const key = (args[0] ?? '').replace(/^\//, '')
    if (key === '' && !flags.recurse) throw new CliError('Error! Missing KEY argument')
    if (flags.cas && flags.recurse) throw new CliError('Cannot specify both -cas and -recurse!')
    if (flags.cas && flags.purge) throw new CliError('Cannot specify both -cas and -purge!')
    if (flags.cas && !flags['modify-index']) throw new CliError('Must specify -modify-index with -cas!')
    if (!flags.cas && flags['modify-index']) throw new CliError('Cannot specify -modify-index without -cas!')
    const query = { recurse: flags.recurse, cas: flags.cas ? flags['modify-index'] : undefined }
    const path = { key }
    if (flags.recurse) await expectNamedNamespaceFor(api, key)
    if (flags.purge) return cli.print(await purge(api, key, flags.recurse))
    const normalized = withoutEmptyParts(key)
    if (normalized !== key) {
      // Deleting a missing key succeeds, but this may be `a/b` with an extra slash.
      const { status } = await api.send('GET /v1/kv/{key}', {
        path,
        query: { keys: flags.recurse },
        accept: 404,
      })
      if (status === 404) throw new CliError(`Error! No key exists at: ${key}; did you mean ${normalized}?`)
    }
    const { body } = await api.send('DELETE /v1/kv/{key}', { path, query })
    if (body.toString().trim() !== 'true') throw new CliError(`Error! Did not delete key ${key}: CAS failed`)
    cli.print(
      `Success! Deleted ${flags.recurse ? 'keys with prefix' : 'key'}${flags.recurse ? inNamespace(api) : ''}: ${key}\n`,
    )
  },
})

async function purge(api: AgentApi, key: string, recurse: boolean | undefined): Promise<string> {
  const path = { key }
  // Purging a misspelt name would succeed, and leave the secret where it is.
  const known = recurse
    ? await api.find('GET /v1/kv-changes/{key}', { path, query: { limit: 1 } })
    : await api.find('GET /v1/kv/{key}?history', { path })
  const hadVersions = Boolean(known?.length)
  const { status } = await api.send('DELETE /v1/kv-purge/{key}', { path, query: { recurse }, accept: 404 })
  if (status === 404)
    throw new CliError('Error! Nothing was purged: this agent cannot purge keys. With Consul, omit -purge')
  const what = recurse ? `keys with prefix${inNamespace(api)}` : 'key'
  return `Success! Purged ${what}: ${key}${hadVersions ? '' : ' (no versions were kept under that name)'}\n`
}
