import { createWriteStream, type ReadStream } from 'node:fs'
import { open, rename, rm, stat, writeFile } from 'node:fs/promises'
import { format, parse } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import type { AgentSelf } from '../../../sdk/src/gen/api.ts'
import { locate, type QueryOf } from '../../../sdk/src/transport/request.ts'
import { countsInWords, formatLosses } from '../../archive/consul-state.ts'
import type { Omission } from '../../archive/consul-state.ts'
import { openArchive, type ArchiveMeta } from '../../archive/read-archive.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { changesOfClusterServices, listClusterServices } from '../backup/cluster-services.ts'
import { encryptionFlags, readKeyFile } from '../backup/encryption.ts'
import { decrypted } from '../backup/open-backup.ts'
import { marksLostBy } from '../backup/production-marks.ts'
import { agentCommand } from '../command.ts'
import type { Surveyed } from '../migrate/restored.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { system } from '../../system/system.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { inDefaultNamespace } from '../namespaces.ts'

const attemptsMax = 5
const listedMax = 100

export const save = agentCommand({
  purpose: 'Saves the state of the cluster to a file, with all keys and the secrets of all tokens.',
  usage: '[flags] FILE',
  examples: [
    ['Make a backup', 'backup.snap'],
    ['Make a backup from any server, even without a leader', '-stale backup.snap'],
    ['Add the version, datacenter and node to the file name', '-append-filename=version,dc,node backup.snap'],
    ['Make an archive that "consul snapshot restore" accepts', '-format=consul consul.snap'],
  ],
  flags: {
    'append-filename': {
      kind: 'text',
      value: 'FACTS',
      help: 'Add these to the file name, separated by commas: version, dc, node, status',
    },
    format: { kind: 'text', value: 'PROGRAM', help: 'Who can restore it: proconsul (default) or consul' },
    'consul-version': {
      kind: 'text',
      value: 'RELEASE',
      help: 'With -format=consul: fail unless this release, such as 1.12, can restore it',
    },
    ...clusterFlags,
  },
  errorPrefix: 'Error saving snapshot',
  async run({ flags, args, api, cli }) {
    const file = await nameWith(flags['append-filename'], fileOf(args), api)
    const unverified = `${file}.unverified`
    try {
      const { format, 'consul-version': version } = flags
      const { body } = await api.transfer(
        locate('GET /v1/snapshot', {
          query: { format: format as QueryOf<'GET /v1/snapshot'>['format'], 'consul-version': version },
        }),
      )
      try {
        system.files.preparePrivateFile(unverified)
        await pipeline(body, createWriteStream(unverified, { flush: true, mode: 0o600 }))
      } catch (error) {
        throw new CliError(`Error writing unverified snapshot file: ${(error as Error).message}`)
      }
      const { Index, Omitted = {}, Needs = {} } = await verify(unverified)
      const needed = neededRelease(Needs, version)
      if (needed && version)
        throw new CliError(
          `Consul ${version} would crash on this snapshot. ${needed} Delete these records first, or use a newer release.`,
        )
      await system.files.retryWhileOpen(() => rename(unverified, file))
      cli.print(`Saved and verified snapshot to index ${Index}\n`)
      const omitted = formatLosses(Omitted)
      if (needed)
        cli.printError(`${file}: ${needed} Earlier releases crash on it; name yours with -consul-version.`)
      if ((api.namedNamespace ?? defaultNamespace) !== defaultNamespace)
        cli.printError(`${file} has the whole cluster, and cannot restore ${api.namedNamespace} alone.`)
      if (omitted) cli.printError(`${file} leaves out what Consul cannot store (${omitted}).`)
      cli.printError(
        `${file} contains secrets: all keys, and all tokens. Allow only administrators to read it.`,
      )
    } finally {
      await rm(unverified, { force: true })
    }
  },
})

/** Returns a warning about records that this `version` of Consul cannot read, if there are any. */
function neededRelease(needs: Readonly<Record<string, number>>, version = '1.8'): string | undefined {
  const [major = 1, minor = 0] = version.replace('v', '').split('.').map(Number)
  const later = Object.entries(needs).filter(([, since]) => major === 1 && since > minor)
  if (later.length === 0) return undefined
  const reasons = later.map(([what, since]) => `${what}: 1.${since}`).join(', ')
  return `It needs Consul 1.${Math.max(...later.map(([, since]) => since))} or newer (${reasons}).`
}

export const restore = agentCommand({
  purpose:
    'Replaces the state of the cluster with a saved one, of Proconsul or Consul. The members of the cluster stay the same.',
  usage: '[flags] FILE',
  examples: [
    ['Restore a backup', 'backup.snap'],
    ['Restore what another program writes to stdout', '- < backup.snap'],
  ],
  flags: {
    force: { kind: 'boolean', help: 'Restore even if that removes namespaces which the snapshot lacks' },
    datacenter: clusterFlags.datacenter,
    ...encryptionFlags,
  },
  errorPrefix: 'Error restoring snapshot',
  async run({ flags, args, api, cli }) {
    const file = fileOf(args)
    const key = readKeyFile(flags)
    const input = file === '-' ? await cli.readInput() : await contentOfPipe(file)
    const archive = async (): Promise<Readable> =>
      decrypted(input ? Readable.from([input]) : await openFile(file), key)
    // Imported here, because it loads the tables of all features, which `save` does not need.
    const { surveyOf } = await import('../migrate/restored.ts')
    // If the archive is invalid, the agent reports why.
    const {
      omissions = [],
      findings = [],
      clusterServices,
      namespaces,
    } = await surveyOf(await archive()).catch((): Surveyed => ({}))
    const changes = clusterServices
      ? changesOfClusterServices(await listClusterServices(await inDefaultNamespace(api)), clusterServices)
      : []
    const unmarked = namespaces ? await marksLostBy(namespaces, await inDefaultNamespace(api)) : []
    await send(archive, api, flags.force)
    cli.print('Restored snapshot\n')
    if (unmarked.length > 0)
      cli.printError(
        `These namespaces are no longer marked as production. Mark each again with 'proconsul namespace update -name=NAME -production':\n${listed(unmarked)}`,
      )
    for (const { text, names } of findings) cli.printError(`${text}:\n${listed(names)}`)
    // Print every name, because they are not recorded anywhere else.
    for (const { text, names } of changes) cli.printError(`${text}:\n  ${names.join('\n  ')}`)
    if (omissions.length > 0) await saveOmissions(omissions, input ? 'snapshot' : file, cli)
  },
})

/** A restore reads its archive several times, which only a regular file allows. Undefined for such a file. */
async function contentOfPipe(file: string): Promise<Buffer | undefined> {
  const found = await stat(file).catch(() => undefined)
  return found?.isFIFO() ? buffer(await openFile(file)) : undefined
}

/** Retries, because an agent cannot resend a large archive to a new leader. */
async function send(archive: () => Promise<Readable>, api: AgentApi, force = false): Promise<void> {
  for (let attemptsLeft = attemptsMax - 1; ; attemptsLeft--) {
    try {
      const { body } = await api.transfer(locate('PUT /v1/snapshot', { query: { force } }), await archive())
      body.resume()
      return
    } catch (error) {
      const isInterrupted = error instanceof CliError && error.errorCode === 'raft.restore-interrupted'
      if (!isInterrupted || attemptsLeft === 0) throw error
    }
  }
}

function listed(names: readonly string[]): string {
  const more = names.length > listedMax ? [`and ${names.length - listedMax} more`] : []
  return [...names.slice(0, listedMax), ...more].map((name) => `  ${name}`).join('\n')
}

async function saveOmissions(
  omissions: readonly Omission[],
  source: string,
  cli: CliEnvironment,
): Promise<void> {
  const file = `${source}.not-restored.json`
  const summary = `Not supported and not restored: ${countsInWords(omissions)}.`
  try {
    system.files.preparePrivateFile(file)
    await writeFile(file, `${JSON.stringify(omissions, undefined, 2)}\n`, { mode: 0o600 })
    cli.printError(`${summary} They are saved in ${file}.`)
  } catch (error) {
    // The restore has succeeded, and backups are often on read-only volumes.
    cli.printError(`${summary} Keep the snapshot, because they cannot be saved: ${(error as Error).message}`)
  }
}

export function fileOf(args: readonly string[]): string {
  const [file] = args
  if (file === undefined) throw new CliError('Missing FILE argument')
  if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
  return file
}

export async function openFile(path: string): Promise<ReadStream> {
  try {
    return (await open(path)).createReadStream()
  } catch (error) {
    throw new CliError(`Error opening snapshot file: ${(error as Error).message}`)
  }
}

/** Reads the archive in the same way as a restore. */
async function verify(file: string): Promise<ArchiveMeta> {
  try {
    const { meta, state } = await openArchive(await openFile(file))
    for await (const _ of state);
    return meta
  } catch (error) {
    throw new CliError(`Error verifying snapshot file: ${(error as Error).message}`)
  }
}

const facts: Readonly<Record<string, (self: AgentSelf) => string>> = {
  version: ({ Config }) => Config.Version,
  dc: ({ Config }) => Config.Datacenter,
  node: ({ Config }) => Config.NodeName,
  status: ({ Stats }) => (Stats?.['consul']?.['leader'] === 'true' ? 'leader' : 'follower'),
}

/** `backup.snap` becomes `backup-1.22.0-dc1.snap`. */
async function nameWith(wanted: string | undefined, file: string, api: AgentApi): Promise<string> {
  if (!wanted) return file
  const names = wanted.split(',').map((name) => name.trim())
  const unknown = names.find((name) => !Object.hasOwn(facts, name))
  if (unknown !== undefined) {
    throw new CliError(
      `-append-filename: unknown value ${unknown}; expected ${Object.keys(facts).join(', ')}`,
    )
  }
  const self = await api.call('GET /v1/agent/self')
  const { dir, name, ext } = parse(file)
  return format({ dir, ext, name: [name, ...names.map((fact) => facts[fact]?.(self))].join('-') })
}
