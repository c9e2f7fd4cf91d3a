import type { KeyVersion } from '../../../sdk/src/gen/api.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { withoutEmptyParts } from '../keys.ts'
import { CliError } from '../cli-error.ts'

export const kvHistory = agentCommand({
  purpose: 'Prints the latest versions of a key, or restores one.',
  usage: '[flags] KEY',
  examples: [
    ['List the versions, newest first', 'config/port'],
    ['Print the value of version 1234', '-show=1234 config/port'],
    ['Make version 1234 the current value again', '-restore=1234 config/port'],
  ],
  flags: {
    show: { kind: 'number', value: 'VERSION', help: 'Print the value of this version' },
    restore: { kind: 'number', value: 'VERSION', help: 'Write the value of this version again' },
    ...clusterFlags,
  },
  errorPrefix: 'Error querying Consul agent',
  async run({ flags, args, api, cli }) {
    const given = (args[0] ?? '').replace(/^\//, '')
    if (given === '') throw new CliError('Error! Missing KEY argument')
    if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
    if (flags.show !== undefined && flags.restore !== undefined) {
      throw new CliError('Error! Cannot use -show and -restore together')
    }
    const { key, versions } = await findVersions(api, given)
    const wanted = flags.restore ?? flags.show
    if (wanted === undefined) return cli.print(tableOf(versions))
    const version = versions.find(({ ModifyIndex }) => ModifyIndex === wanted)
    if (!version) {
      const known = versions.map(({ ModifyIndex }) => ModifyIndex).join(', ')
      throw new CliError(`Error! ${key} has no version ${wanted}; known are ${known}`)
    }
    if (version.Deleted) {
      throw new CliError(`Error! Version ${wanted} is the deletion of ${key}; choose the one below it`)
    }
    if (flags.restore === undefined) return cli.print(Buffer.from(version.Value ?? '', 'base64'))
    await restore(api, key, { version, newest: versions[0] })
    cli.print(`Success! Restored version ${wanted} of: ${key}\n`)
  },
})

/** Like `kv get`, also with an extra slash in the key. */
async function findVersions(
  api: AgentApi,
  given: string,
): Promise<{ readonly key: string; readonly versions: readonly KeyVersion[] }> {
  for (const key of new Set([given, withoutEmptyParts(given)])) {
    const versions = await api.find('GET /v1/kv/{key}?history', { path: { key } })
    if (versions) return { key, versions }
  }
  throw new CliError(`Error! Nothing is known about the key: ${given}`)
}

const header = ['Version', 'Written', 'Bytes', 'Value']
const previewMax = 50

/** Includes the token columns only if a version has an author. */
function tableOf(versions: readonly KeyVersion[]): string {
  if (!versions.some(({ Author }) => Author)) return columns([header, ...versions.map(rowOf)])
  const rows = versions.map((each) =>
    rowOf(each).toSpliced(2, 0, each.Author?.AccessorID ?? '-', each.Author?.Description || '-'),
  )
  return columns([header.toSpliced(2, 0, 'Token', 'Description'), ...rows])
}

function rowOf({ ModifyIndex, Time, Deleted, Value }: KeyVersion): (string | number)[] {
  const written = Time ?? 'unknown'
  if (Deleted) return [ModifyIndex, written, '-', '(deleted)']
  const bytes = Buffer.from(Value ?? '', 'base64')
  const text = bytes.subarray(0, 4 * previewMax).toString()
  const preview = text.length > previewMax ? `${text.slice(0, previewMax)}…` : text
  return [ModifyIndex, written, bytes.length, JSON.stringify(preview)]
}

/** Uses check-and-set, so it only overwrites the value that was current when the versions were read. */
async function restore(
  api: AgentApi,
  key: string,
  { version, newest }: { readonly version: KeyVersion; readonly newest: KeyVersion | undefined },
): Promise<void> {
  const [current] = (await api.find('GET /v1/kv/{key}', { path: { key } })) ?? []
  const isNewest = current
    ? !newest?.Deleted && current.Value === newest?.Value && current.Flags === newest.Flags
    : newest?.Deleted
  const query = { cas: current?.ModifyIndex ?? 0, flags: String(version.Flags) }
  const write = { path: { key }, query, body: Buffer.from(version.Value ?? '', 'base64') }
  if (!isNewest || (await api.send('PUT /v1/kv/{key}', write)).body.toString().trim() !== 'true') {
    throw new CliError(`Error! Did not write to ${key}: someone else has just changed it`)
  }
}
