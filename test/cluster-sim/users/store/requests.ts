/** The HTTP requests for the inputs of the linearizability check, and the results in their replies. */
import type { Entry, Input, Output, Verb } from '../../../linz/transactions.ts'
import { jsonOf, namesEndedSession, type Reply } from '../../cluster/http.ts'

interface Row {
  readonly Key: string
  readonly Value: string | null
  readonly Session?: string
  readonly LockIndex: number
  readonly ModifyIndex: number
}

interface ReadEntry extends Entry {
  readonly index: number
}

export interface Request {
  readonly line: string
  readonly body: string | object
  /** Undefined if the reply is no answer. */
  resultOf(reply: Reply): Output['result'] | undefined
}

const indexOf = (expected: Entry | null): number => (expected as ReadEntry | null)?.index ?? 0

function entryOf(row: Row | undefined): ReadEntry | null {
  if (!row?.ModifyIndex) return null
  const { Value, LockIndex, Session, ModifyIndex } = row
  return {
    value: atob(Value ?? ''),
    lockIndex: LockIndex,
    ...(Session && { session: Session }),
    index: ModifyIndex,
  }
}

/** Uses `/v1/kv/` where it can, unless `prefersTxn`. */
export function requestFor(input: Input, prefix: string, prefersTxn: boolean): Request {
  if ('destroy' in input) return write(`PUT /v1/session/destroy/${input.destroy}`, '')
  const [first, second] = input as readonly [Verb, ...Verb[]]
  if (!prefersTxn && input.every(({ verb }) => verb === 'get')) return read(input, prefix)
  if (prefersTxn || second || first.verb.startsWith('check')) return transaction(input, prefix)
  const target = `/v1/kv/${prefix}${first.key}${queryOf(first)}`
  return 'value' in first ? write(`PUT ${target}`, first.value) : write(`DELETE ${target}`, '')
}

function queryOf(verb: Verb): string {
  if ('expected' in verb) return `?cas=${indexOf(verb.expected)}`
  return 'session' in verb ? `?${verb.verb === 'lock' ? 'acquire' : 'release'}=${verb.session}` : ''
}

const write = (line: string, body: string): Request => ({
  line,
  body,
  resultOf(reply) {
    if (reply.status === 200) return jsonOf<boolean>(reply) && []
    return namesEndedSession(reply) ? false : undefined
  },
})

const read = (verbs: readonly Verb[], prefix: string): Request => ({
  line: `GET /v1/kv/${prefix}${verbs.length > 1 ? '?recurse' : verbs[0]?.key}`,
  body: '',
  resultOf(reply) {
    if (reply.status !== 200 && reply.status !== 404) return undefined
    const rows = jsonOf<Row[] | null>(reply)
    return verbs.map(({ key }) => entryOf(rows?.find(({ Key }) => Key === prefix + key)))
  },
})

function nameOf(verb: Verb): string {
  if (verb.verb === 'get') return 'get-or-empty'
  return verb.verb === 'check-index' && !verb.expected ? 'check-not-exists' : verb.verb
}

const transaction = (verbs: readonly Verb[], prefix: string): Request => ({
  line: 'PUT /v1/txn',
  body: verbs.map((verb) => ({
    KV: {
      Verb: nameOf(verb),
      Key: prefix + verb.key,
      ...('value' in verb && { Value: btoa(verb.value) }),
      ...('expected' in verb && { Index: indexOf(verb.expected) }),
      ...('session' in verb && { Session: verb.session }),
    },
  })),
  resultOf(reply) {
    if (reply.status !== 200) return reply.status === 409 ? false : undefined
    const { Results } = jsonOf<{ Results: { KV: Row }[] }>(reply)
    return verbs
      .filter((verb) => !/^delete|not-exists/.test(nameOf(verb)))
      .flatMap(({ verb }, at) => (verb === 'get' ? [entryOf(Results[at]?.KV)] : []))
  },
})
