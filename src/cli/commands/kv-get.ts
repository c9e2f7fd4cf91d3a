import type { KeyValue } from '../../../sdk/src/gen/api.ts'
import { clusterFlags, type AgentApi } from '../agent-api.ts'
import { columns } from '../columns.ts'
import { agentCommand } from '../command.ts'
import { findKeys } from '../keys.ts'
import { CliError } from '../cli-error.ts'

const errorPrefix = 'Error querying Consul agent'

export const kvGet = agentCommand({
  purpose: 'Prints the value of a key, or all keys with a prefix.',
  usage: '[flags] [KEY]',
  examples: [
    ['Print one value', 'config/port'],
    ['Print all keys and values that begin with config/', '-recurse config/'],
    ['Print its indexes and the session that holds its lock', '-detailed config/port'],
  ],
  flags: {
    base64: { kind: 'boolean', help: 'Print values in base 64' },
    detailed: { kind: 'boolean', help: 'Also print indexes, flags, session and expiry' },
    keys: { kind: 'boolean', help: 'Print only the names of all keys that begin with KEY' },
    recurse: { kind: 'boolean', help: 'Print all keys that begin with KEY, as key:value' },
    separator: {
      kind: 'text',
      value: 'TEXT',
      help: 'With -keys, truncate names after this separator (default /)',
    },
    ...clusterFlags,
  },
  errorPrefix,
  async run({ flags, args, api, cli }) {
    if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
    const key = (args[0] ?? '').replace(/^\//, '')
    if (key === '' && !flags.keys && !flags.recurse) throw new CliError('Error! Missing KEY argument')
    if (flags.keys) {
      cli.print(await listKeys(api, key, flags.separator ?? '/'))
      return
    }
    const pairs = await read(api, key, flags.recurse ?? false)
    if (pairs.length === 0 && !flags.recurse) {
      const remedy = key.endsWith('/') ? `; ${cli.program} kv list ${key} prints the keys in it` : ''
      throw new CliError(`Error! No key exists at: ${key}${remedy}`)
    }
    const valueOf = (pair: KeyValue): Buffer => (flags.base64 ? Buffer.from(pair.Value ?? '') : decode(pair))
    for (const [at, pair] of pairs.entries()) {
      if (flags.detailed) cli.print((at > 0 ? '\n' : '') + describe(pair))
      else if (flags.recurse) cli.print(`${pair.Key}:`)
      cli.print(Buffer.concat([valueOf(pair), newline]))
    }
  },
})

export const kvList = agentCommand({
  purpose: 'Prints the names of all keys that begin with a prefix.',
  usage: '[flags] [PREFIX]',
  examples: [['List the keys that begin with config/', 'config/']],
  flags: clusterFlags,
  errorPrefix,
  async run({ args, api, cli }) {
    if (args.length > 1) throw new CliError(`Too many arguments (expected 1, got ${args.length})`)
    cli.print(await listKeys(api, (args[0] ?? '').replace(/^\//, ''), ''))
  },
})

const newline = Buffer.from('\n')

async function listKeys(api: AgentApi, prefix: string, separator: string): Promise<string> {
  const { status, json } = await findKeys(api, 'GET /v1/kv/{key}?keys', prefix, {
    separator: separator || undefined,
  })
  const keys = status === 404 ? [] : json()
  return keys.map((key) => `${key}\n`).join('')
}

async function read(api: AgentApi, key: string, recurse: boolean): Promise<KeyValue[]> {
  const { status, json } = await findKeys(api, 'GET /v1/kv/{key}', key, { recurse })
  return status === 404 ? [] : json()
}

const decode = ({ Value }: KeyValue): Buffer => Buffer.from(Value ?? '', 'base64')

/** Everything except the value, which may be binary. */
function describe(pair: KeyValue): string {
  const facts = columns(
    [
      ['CreateIndex', pair.CreateIndex],
      ...(pair.Expire === undefined ? [] : [['Expire', pair.Expire]]),
      ['Flags', String(pair.Flags)],
      ['Key', pair.Key],
      ['LockIndex', pair.LockIndex],
      ['ModifyIndex', pair.ModifyIndex],
      ['Session', pair.Session || '-'],
    ],
    6,
  )
  return pair.Value === null ? `${facts}Value` : `${facts}Value            `
}
