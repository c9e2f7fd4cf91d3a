import { readFileSync } from 'node:fs'
import type { QueryOf } from '../../../sdk/src/transport/request.ts'
import { expiryGuard } from '../../domain/key-expiry.ts'
import { decodeText } from '../../formats/text.ts'
import { clusterFlags } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

export const kvPut = agentCommand({
  purpose: 'Writes a value to a key.',
  usage: '[flags] KEY [VALUE | @FILE | -]',
  examples: [
    ['Write a short value', 'config/port 8080'],
    ['Write the content of a file', 'config/page @page.html'],
    [
      'Write only if the key has not changed since index 42 (0: is new)',
      '-cas -modify-index=42 config/port 9090',
    ],
  ],
  flags: {
    base64: { kind: 'boolean', help: 'VALUE is in base 64' },
    cas: { kind: 'boolean', help: 'Write only if the ModifyIndex of the key is -modify-index' },
    'modify-index': {
      kind: 'number',
      value: 'INDEX',
      help: 'Expected ModifyIndex; 0 or none, with -cas: the key must not exist',
    },
    flags: {
      kind: 'text',
      value: 'NUMBER',
      help: 'Number stored with the value, for your own use (default 0)',
    },
    expire: {
      kind: 'text',
      value: 'DURATION',
      help: 'Delete the key unless it is written again within this time, such as 30s',
    },
    acquire: { kind: 'boolean', help: 'Write and lock the key for -session' },
    release: { kind: 'boolean', help: 'Write and unlock the key' },
    session: { kind: 'text', value: 'ID', help: 'Session that acquires or releases the lock' },
    ...clusterFlags,
  },
  errorPrefix: 'Error! Failed writing data',
  async run({ flags, args, api, cli }) {
    const [key = '', data] = args
    if (key === '') throw new CliError('Error! Missing KEY argument')
    if (args.length > 2) throw new CliError(`Error! Too many arguments (expected 1 or 2, got ${args.length})`)
    if (cli.binaryArguments?.has(key))
      throw new CliError(`Error! The key ${key} is not valid UTF-8; convert it with iconv`)
    if (key.startsWith('/')) {
      throw new CliError(`Error! Failed writing data: Invalid key. Key must not begin with a '/': ${key}`)
    }
    if ((flags.acquire || flags.release) && !flags.session) {
      throw new CliError('Error! Missing -session (required with -acquire and -release)')
    }
    if (flags.flags !== undefined && !/^\d+$/.test(flags.flags)) {
      throw new CliError(`-flags=${flags.flags}: expected a whole number such as 3`)
    }
    // Consul ignores an index without -cas, and overwrites the key. Rejecting it would break scripts whose index is right.
    const isCas = flags.cas ?? Boolean(flags['modify-index'] && !flags.acquire && !flags.release)
    const body = await readValue(data, cli)
    const query = {
      ...flagsAndExpiry(flags.flags, flags.expire),
      cas: isCas ? (flags['modify-index'] ?? 0) : undefined,
      acquire: flags.acquire ? flags.session : undefined,
      release: flags.release ? flags.session : undefined,
    }
    const reply = await api.send('PUT /v1/kv/{key}', {
      path: { key },
      query,
      body: flags.base64 ? decode(body) : body,
    })
    const done = reply.body.toString().trim() === 'true'
    if (isCas && !done) throw new CliError(`Error! Did not write to ${key}: CAS failed`)
    if (flags.acquire && !done) throw new CliError('Error! Did not acquire lock')
    if (flags.release && !done) throw new CliError('Error! Did not release lock')
    if (!done) throw new CliError(`Error! Did not write to ${key}`)
    const outcome = flags.acquire
      ? 'Lock acquired on'
      : flags.release
        ? 'Lock released on'
        : 'Data written to'
    cli.print(`Success! ${outcome}: ${key}\n`)
  },
})

export function flagsAndExpiry(
  flags: string | undefined,
  expire: string | undefined,
): QueryOf<'PUT /v1/kv/{key}'> {
  return expire === undefined ? { flags } : { flags: [expiryGuard, flags ?? '0'], expire }
}

/** The argument itself, the content of a `@FILE`, or standard input for `-`. */
export async function readValue(data: string | undefined, cli: CliEnvironment): Promise<Buffer> {
  if (data === '-') return readPipe(cli)
  if (!data?.startsWith('@')) return cli.binaryArguments?.get(data ?? '') ?? Buffer.from(data ?? '')
  try {
    return readFileSync(data.slice(1))
  } catch (error) {
    throw new CliError(`Error! Failed to read file: ${(error as Error).message}`)
  }
}

/** No string is longer, so more could neither be parsed nor be returned by a server. */
const pipeBytesMax = 512 * 2 ** 20

async function readPipe(cli: CliEnvironment): Promise<Buffer> {
  const bytes = await cli.readInput(pipeBytesMax)
  if (bytes.length <= pipeBytesMax) return bytes
  throw new CliError(
    `Error! The standard input has more than ${pipeBytesMax / 2 ** 20} MiB; send it in smaller parts`,
  )
}

/** Like `readValue`, but for text. Editors on Windows add a byte-order mark, and PowerShell writes UTF-16. */
export async function readText(data: string | undefined, cli: CliEnvironment): Promise<string> {
  const bytes = await readValue(data, cli)
  try {
    return decodeText(bytes)
  } catch (error) {
    throw new CliError(`cannot use ${data === '-' ? 'the input' : data}: ${(error as Error).message}`)
  }
}

function decode(text: Buffer): Buffer {
  const bytes = decodeBase64(text.toString())
  if (bytes) return bytes
  throw new CliError('Error! Cannot base 64 decode data; nothing was written')
}

/** Undefined if it is not valid base64. */
export function decodeBase64(text: string): Buffer | undefined {
  const compact = text.replace(/\s/g, '')
  const bytes = Buffer.from(compact, 'base64')
  return bytes.toString('base64') === compact ? bytes : undefined
}
