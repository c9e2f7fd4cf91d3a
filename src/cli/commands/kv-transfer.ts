/** Exports and imports keys as JSON. */
import { existsSync } from 'node:fs'
import { exactText } from '../../formats/exact-json.ts'
import { parseJson } from '../../formats/json.ts'
import { parseMerging } from '../../formats/members.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { expiryRange, isExpiry } from '../../domain/key-expiry.ts'
import { decodeText } from '../../formats/text.ts'
import { withoutTrailing } from '../../base/text-end.ts'
import { clusterFlags, observing, type AgentApi, type Answer } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { findKeys, isMarkedFiltered } from '../keys.ts'
import { mayHideKeys } from '../kv/requests.ts'
import { CliError } from '../cli-error.ts'
import { decodeBase64, flagsAndExpiry, readValue } from './kv-put.ts'
import { expectNamedNamespaceFor, expectOwnNamespace, inNamespace } from '../namespaces.ts'

interface Entry {
  readonly key: string
  readonly flags: number | bigint
  /** In base 64. */
  readonly value: string
  readonly expire?: string
  /** Our exports omit it, so that they fit every namespace. */
  readonly namespace?: unknown
}

export const kvExport = agentCommand({
  purpose: 'Prints all keys with a prefix as JSON, for kv import.',
  usage: '[flags] [PREFIX]',
  examples: [['Save them to a file', 'config/ > config.json']],
  flags: clusterFlags,
  errorPrefix: 'Error querying Consul agent',
  async run({ args, api, cli }) {
    if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
    const prefix = (args[0] ?? '').replace(/^\//, '')
    const found = await findKeys(api, 'GET /v1/kv/{key}', prefix, { recurse: true })
    const pairs = found.status === 404 ? [] : found.json()
    const entries = pairs.map(({ Key: key, Flags: flags, Value, Expire: expire }): Entry => {
      return { key, flags, value: Value ?? '', ...(expire !== undefined && { expire }) }
    })
    cli.print(`${exactText(entries, '\t')}\n`)
    // A terminal merges the warning into the export, which then does not import. So it needs a reason.
    const mayBeIncomplete =
      isMarkedFiltered(found) ||
      (await mayHideKeys(api, prefix, api.datacenter, { timeoutMs: 2_000 }).catch(() => false))
    if (mayBeIncomplete)
      cli.printError(
        'Warning: ACLs may have hidden keys from this export; use a token that can read the whole prefix.',
      )
  },
})

const errorPrefix = 'Error! Failed writing data'

export const kvImport = agentCommand({
  purpose: 'Imports keys that kv export printed.',
  usage: '[flags] DATA | @FILE | -',
  examples: [
    ['Import a file', '@config.json'],
    ['Import from standard input, with a prefix before every key', '-prefix=copy - < config.json'],
  ],
  flags: {
    prefix: { kind: 'text', value: 'PREFIX', help: 'Prepend this prefix to every key' },
    ...clusterFlags,
  },
  errorPrefix,
  async run({ flags, args, api, cli }) {
    const [data] = args
    if (data === undefined) throw new CliError('Error! Missing DATA argument')
    if (args.length > 1) throw new CliError(`Error! Too many arguments (expected 1, got ${args.length})`)
    const entries = readEntries(await readValue(data, cli), data)
    // All entries are validated before the first is written.
    const decoded = withPrefix(entries, flags.prefix).map((entry) => ({ ...entry, value: decode(entry) }))
    for (const { key } of decoded) await checkName(api, key)
    if (decoded[0]) await expectNamedNamespaceFor(api, decoded[0].key)
    for (const { key, namespace } of entries) expectOwnNamespace(api, key, namespace)
    const write = async ({ key: name, flags: number, value, expire }: Decoded): Promise<string> => {
      const query = flagsAndExpiry(String(number), expire)
      const answer = await textFor(
        name,
        api.send('PUT /v1/kv/{key}', { path: { key: name }, query, body: value }),
      )
      if (answer !== 'true') throw new CliError(`${errorPrefix} for key ${name}`)
      return name
    }
    for (const group of groupsOf(decoded)) {
      const outcomes = await Promise.allSettled(group.map(write))
      for (const outcome of outcomes)
        if (outcome.status === 'fulfilled') cli.print(`Imported${inNamespace(api)}: ${outcome.value}\n`)
      const failed = outcomes.find((outcome) => outcome.status === 'rejected')
      if (failed) throw failed.reason
    }
  },
})

/** Joins prefix and key with exactly one slash. */
function withPrefix(entries: readonly Entry[], prefix: string | undefined): readonly Entry[] {
  if (!prefix) return entries
  const sources = new Map<string, string>()
  return entries.map((entry) => {
    const key = `${withoutTrailing(prefix, '/')}/${entry.key.replace(/^\/+/, '')}`
    const other = sources.getOrInsert(key, entry.key)
    if (other !== entry.key)
      throw new CliError(
        `Error! The keys ${other} and ${entry.key} would both become ${key}; rename one of them; nothing was written`,
      )
    return { ...entry, key }
  })
}

type Decoded = Omit<Entry, 'value'> & { readonly value: Buffer }

/** Every write waits for the servers' disks, and servers batch concurrent writes. */
const concurrencyMax = 32
/** Servers reject writes while too many bytes wait for their disks. */
const concurrentBytesMax = 4_194_304

/** If a key is listed twice, the later value must remain, so they are written one after the other. */
function groupsOf(entries: readonly Decoded[]): readonly (readonly Decoded[])[] {
  const groups: Decoded[][] = []
  let keys = new Set<string>()
  let bytes = 0
  for (const entry of entries) {
    bytes += entry.value.length
    if (
      groups.length === 0 ||
      keys.size === concurrencyMax ||
      bytes > concurrentBytesMax ||
      keys.has(entry.key)
    ) {
      groups.push([])
      keys = new Set()
      bytes = entry.value.length
    }
    keys.add(entry.key)
    groups.at(-1)?.push(entry)
  }
  return groups
}

/**
 * Names that an agent may be configured to reject: those that may mislead a proxy or contain unprintable characters.
 */
const mayBeRefused = /^$|^[ /]| $|\.\.|%|\p{C}|(?! )\p{Z}/u
const unprintable = /\p{C}|(?! )\p{Z}/u

/** Only the agent knows its settings. It rejects the same names for reads and for writes. */
export async function checkName(api: AgentApi, name: string): Promise<void> {
  if (!mayBeRefused.test(name)) return
  try {
    await textFor(name, api.send('GET /v1/kv/{key}', { path: { key: name }, accept: 404, ...observing }))
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    const remedy = unprintable.test(name)
      ? '; disable_http_unprintable_char_filter makes agents accept unprintable characters'
      : ''
    throw new CliError(`${error.message}${remedy}; nothing was written`)
  }
}

/** Adds the key to the error message. */
async function textFor(name: string, answer: Promise<Answer<unknown>>): Promise<string> {
  try {
    return (await answer).body.toString().trim()
  } catch (error) {
    if (!(error instanceof CliError)) throw error
    throw new CliError(error.message.replace(errorPrefix, () => `${errorPrefix} for key ${name}`))
  }
}

/** `argument`: the command-line argument that the data came from. */
function readEntries(data: Buffer, argument: string): readonly Entry[] {
  let found: unknown
  try {
    found = parseJson(decodeText(data), parseMerging)
  } catch (error) {
    const remedy = existsSync(argument) ? `; to import the file, use @${argument}` : ''
    throw new CliError(`Cannot unmarshal data: ${(error as Error).message}${remedy}`)
  }
  if (Array.isArray(found)) return found.map(readEntry)
  throw new CliError(
    'Cannot unmarshal data: expected a list such as [{"key": "a", "flags": 0, "value": "aGk="}]',
  )
}

/** Case does not matter, so output of `/v1/kv` can be imported too. */
function readEntry(json: unknown, at: number): Entry {
  const fields = Object.entries(json ?? {}).map(([name, field]) => [name.toLowerCase(), field] as const)
  const { key, flags, value, expire, namespace } = Object.fromEntries(fields) as {
    [Name in keyof Entry]?: unknown
  }
  const number = flags ?? 0
  const text = value ?? ''
  const wrong = (problem: string): CliError => {
    const entry = `entry ${at + 1}${typeof key === 'string' ? ` (key ${key})` : ''}`
    return new CliError(`Cannot unmarshal data: ${entry}: ${problem}; nothing was written`)
  }
  if (typeof key !== 'string') throw wrong('expected an object whose "key" is a string')
  if (typeof number !== 'number' && typeof number !== 'bigint')
    throw wrong('"flags" must be a number without quotes')
  if (typeof text !== 'string') throw wrong('"value" must be a string in base 64')
  if (expire === undefined || expire === null) return { key, flags: number, value: text, namespace }
  if (typeof expire !== 'string' || !isExpiry(parseDurationMs(expire)))
    throw wrong(`"expire" must be ${expiryRange}`)
  return { key, flags: number, value: text, expire, namespace }
}

function decode({ key, value }: Entry): Buffer {
  const bytes = decodeBase64(value)
  if (bytes) return bytes
  throw new CliError(`Error base 64 decoding value for key ${key}; nothing was written`)
}
