import { defaultNamespace } from '../../domain/namespace.ts'
import { compareText } from '../../base/order.ts'
import { parseFlags, type FlagTable, type FlagValues } from '../../config/flags.ts'
import { listRecords, type ShownRecord } from '../../archive/list-records.ts'
import { openArchive, type ArchiveMeta } from '../../archive/read-archive.ts'
import { encryptionFlags, readKeyFile } from '../backup/encryption.ts'
import { decrypted } from '../backup/open-backup.ts'
import { columns } from '../columns.ts'
import type { Command, Help } from '../command.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'
import { fileOf, openFile } from './snapshot.ts'
import { loadTables } from '../../features/feature.ts'
import { features } from '../../features/features.ts'

interface FileCommand<F extends FlagTable> extends Omit<Help, 'flags'> {
  readonly flags: F
  run(archive: Archive, flags: FlagValues<F>, cli: CliEnvironment): Promise<void>
}

interface Archive {
  readonly meta: ArchiveMeta
  readonly records: AsyncIterable<ShownRecord>
}

/** A command that reads an archive and needs no agent. */
function fileCommand<F extends FlagTable>({ flags, run, ...help }: FileCommand<F>): Command {
  return {
    help: { ...help, flags: { 'Flags of this command': { ...flags, ...encryptionFlags } } },
    async run(argv, cli) {
      const { values, rest, help: wanted, problems } = parseFlags(argv, { ...flags, ...encryptionFlags })
      if (wanted) return 'help'
      if (problems.length > 0) throw new CliError(problems.join('\n'))
      const key = readKeyFile(values)
      const file = await decrypted(await openFile(fileOf(rest)), key)
      try {
        const { meta, state } = await openArchive(file)
        await run({ meta, records: listRecords(await loadTables(features), state) }, values, cli)
        return 0
      } catch (error) {
        if (error instanceof CliError) throw error
        throw new CliError(`Error verifying snapshot: ${(error as Error).message}`)
      }
    },
  }
}

export const decode = fileCommand({
  purpose: 'Prints every record of a saved snapshot as JSON, one per line.',
  usage: '[flags] FILE',
  examples: [['Print all records', 'backup.snap']],
  flags: {},
  async run({ records }, _flags, cli) {
    for await (const { type, namespace, json } of records) {
      const place = namespace === undefined ? '' : `"Namespace":"${namespace}",`
      cli.print(`{"Type":"${type}",${place}"Data":${json()}}\n`)
    }
  },
})

export const inspect = fileCommand({
  purpose: 'Verifies a saved snapshot and summarises its content.',
  usage: '[flags] FILE',
  examples: [
    ['Count the records by type', 'backup.snap'],
    ['Find the keys that take up the most space', '-kvdetails -kvdepth=1 backup.snap'],
  ],
  flags: {
    kvdetails: { kind: 'boolean', help: 'Also count keys, grouped by the first parts of their names' },
    kvdepth: {
      kind: 'number',
      value: 'PARTS',
      help: 'With -kvdetails, how many parts to group by (default 2)',
    },
    kvfilter: { kind: 'text', value: 'PREFIX', help: 'With -kvdetails, count only keys with this prefix' },
    format: { kind: 'text', value: 'FORMAT', help: 'pretty or json (default pretty)' },
  },
  async run({ meta, records }, flags, cli) {
    const { format = 'pretty', kvdetails, kvdepth = 2, kvfilter = '' } = flags
    if (!/^(pretty|json)$/.test(format)) throw new CliError(`-format=${format}: expected pretty or json`)
    const types = new Tally()
    const keys = new Tally()
    const namespaces = new Tally()
    for await (const { type, namespace, bytes, key } of records) {
      namespaces.add(namespace ?? defaultNamespace, bytes)
      types.add(type, bytes)
      if (kvdetails && type === 'KVS' && key.startsWith(kvfilter)) {
        const prefix = key.split('/').slice(0, kvdepth).join('/')
        keys.add(namespace === undefined ? prefix : `${prefix} (${namespace})`, bytes)
      }
    }
    const { Version, ID, Index, Term, Size } = meta
    const shown = { ID, Size, Index, Term, Version }
    if (format === 'json') cli.print(asJson({ meta: shown, types, keys, namespaces }, kvdetails))
    else {
      const head = columns(
        Object.entries(shown).map(([name, value]) => [` ${name}`, value]),
        6,
      )
      cli.print(`${head}\n${types.table('Type')}${kvdetails ? `\n${keys.table('Key Name')}` : ''}`)
      if (namespaces.rows().length > 1) cli.print(`\n${namespaces.table('Namespace')}`)
    }
  },
})

interface Row {
  readonly Name: string
  Count: number
  Sum: number
}

/** Counts items by name, with their total size. */
class Tally {
  readonly #rows = new Map<string, Row>()
  total = 0

  add(name: string, bytes: number): void {
    const row = this.#rows.getOrInsert(name, { Name: name, Count: 0, Sum: 0 })
    row.Count += 1
    row.Sum += bytes
    this.total += bytes
  }

  /** Largest first. */
  rows(): readonly Row[] {
    return [...this.#rows.values()].toSorted((a, b) => b.Sum - a.Sum || compareText(a.Name, b.Name))
  }

  table(title: string): string {
    const rule = [' ----', '----', '----']
    const rows = this.rows().map(({ Name, Count, Sum }) => [` ${Name}`, Count, shownBytes(Sum)])
    return columns(
      [[` ${title}`, 'Count', 'Size'], rule, ...rows, rule, [' Total', '', shownBytes(this.total)]],
      6,
    )
  }
}

function asJson(
  { meta, types, keys, namespaces }: { meta: object; types: Tally; keys: Tally; namespaces: Tally },
  kvdetails = false,
): string {
  const details = { StatsKV: keys.rows(), TotalSizeKV: keys.total }
  const shown = {
    Meta: meta,
    Stats: types.rows(),
    TotalSize: types.total,
    ...(kvdetails && details),
    ...(namespaces.rows().length > 1 && { StatsNamespaces: namespaces.rows() }),
  }
  return `${JSON.stringify(shown, undefined, 3)}\n`
}

/** `1.7KB` */
function shownBytes(bytes: number): string {
  const power = bytes < 1_024 ? 0 : Math.min(4, Math.floor(Math.log2(bytes) / 10))
  return `${Number((bytes / 1_024 ** power).toFixed(1))}${['B', 'KB', 'MB', 'GB', 'TB'][power]}`
}
