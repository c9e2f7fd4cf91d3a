/** serf's four queries about keyrings: sending and answering them. */
import { isFingerprint, type KeyReport, type KeyTask } from '../../domain/gossip-key.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool } from '../ports.ts'
import {
  decodeKeyAnswer,
  decodeKeyRequest,
  encodeKeyAnswer,
  encodeKeyRequest,
  type KeyAnswer,
} from '../wire/key-messages.ts'
import type { SerfMessage } from '../wire/serf-messages.ts'
import { asFingerprint, type Keyring } from './keyring.ts'

const queryNames = {
  list: '_serf_list-keys',
  install: '_serf_install-key',
  use: '_serf_use-key',
  remove: '_serf_remove-key',
} as const satisfies Record<KeyTask['kind'], string>

/**
 * Members that did not answer are asked once more by name, since packets may have been lost. This is
 * skipped if their names would not fit into a query.
 */
const namesBytesMax = 512

interface AnswerParts {
  /**
   * Undefined if encryption is disabled. Queries are answered all the
   * same, since the sender waits for every member.
   */
  readonly ring: Keyring | undefined
  readonly log: Logger
}

export function answerKeyQueries(pool: Pick<GossipPool, 'onQuery'>, { ring, log }: AnswerParts): void {
  pool.onQuery(queryNames.list, ({ answerBytesMax }) => listKeys(ring, answerBytesMax))
  for (const kind of ['install', 'use', 'remove'] as const) {
    pool.onQuery(queryNames[kind], async ({ payload, from }) => {
      const refusal = await changeKeys(ring, kind, payload)
      if (refusal === undefined) log.info('changed the keyring', { kind, from })
      else log.warn('did not change the keyring', { kind, from, reason: refusal })
      return encodeKeyAnswer({ ...noKeys, result: refusal === undefined, message: refusal ?? '' })
    })
  }
}

/**
 * Whether a message must be dropped while a key is withheld. Members that have only the new key trust whatever we relay, and respond with
 * that key. We therefore relay no key messages between them and holders of an older key.
 */
export function endangersKey(
  message: SerfMessage,
  ring: Keyring | undefined,
  cameWithPrimary: () => boolean,
): boolean {
  if (message.kind === 'relay') return ring !== undefined && ring.withheld().size > 0
  if (message.kind !== 'query' || !ring?.isPrimaryWithheld) return false
  return Object.values<string>(queryNames).includes(message.body.name) && !cameWithPrimary()
}

const noKeys = { keys: [], primaryKey: '' } as const

/** Returns why the change was refused, or undefined. */
async function changeKeys(
  ring: Keyring | undefined,
  kind: 'install' | 'use' | 'remove',
  payload: Buffer,
): Promise<string | undefined> {
  if (!ring) return 'No keyring to modify (encryption not enabled)'
  const key = decodeKeyRequest(payload)
  return key ? ring[kind](key) : 'the question is malformed'
}

function listKeys(ring: Keyring | undefined, bytesMax: number): Buffer {
  if (!ring) {
    const message = 'Keyring is empty (encryption not enabled)'
    return encodeKeyAnswer({ ...noKeys, result: false, message })
  }
  const withheld = ring.withheld()
  const all = ring.texts().map((key) => withheld.get(key) ?? key)
  for (let shown = all.length; ; shown--) {
    const message =
      shown === all.length ? '' : `truncated key list response, showing first ${shown} of ${all.length} keys`
    const keys = all.slice(0, shown)
    const answer = encodeKeyAnswer({ result: true, message, keys, primaryKey: all[0] as string })
    if (answer.length <= bytesMax || shown === 0) return answer
  }
}

type QueryPool = Pick<GossipPool, 'members' | 'query'>

/**
 * Applies a change to all members. A member that lacks the key used by others is cut off. So a key is used only once all members have it,
 * and removed only if none uses it. Otherwise, no member is asked to change anything. The exceptions lock out an attacker with a stolen
 * key: a fingerprint is used although members lack its key, and once that is in use, members that cannot read it do not prevent a
 * removal.
 */
export async function manageKeys(pool: QueryPool, task: KeyTask, own?: Keyring): Promise<KeyReport> {
  if (task.kind === 'remove' || (task.kind === 'use' && !isFingerprint(task.key))) {
    const rings = await askAll(pool, { ...task, kind: 'list', key: '' })
    const remarks = new Map<string, string>()
    for (const [name, ring] of rings) {
      const refusal = !ring && own?.isPrimaryWithheld ? undefined : refusalReason(task, ring)
      if (refusal !== undefined) remarks.set(name, `${refusal}; no member was changed`)
    }
    if (remarks.size > 0) return { ...report(rings), failed: remarks.size, remarks }
  }
  return report(await askAll(pool, task))
}

/** Returns why the change would cut off the member with this keyring, or undefined. */
function refusalReason({ kind, key }: KeyTask, ring: KeyAnswer | undefined): string | undefined {
  if (!ring) return 'no answer'
  if (kind === 'remove')
    return asFingerprint(ring.primaryKey) === asFingerprint(key)
      ? 'Removing the primary key is not allowed'
      : undefined
  // If the list was truncated or rejected, the only way to find out is to try.
  const isWhole = ring.result && ring.message === ''
  return isWhole && !ring.keys.includes(key) ? 'Requested key is not in the keyring' : undefined
}

type Answers = ReadonlyMap<string, KeyAnswer | undefined>

/** The value is undefined for members that do not answer. */
async function askAll(pool: QueryPool, { kind, key, relayFactor }: KeyTask): Promise<Answers> {
  const present = pool.members().filter(({ status }) => status === 'alive')
  const answers = new Map<string, KeyAnswer | undefined>(present.map(({ name }) => [name, undefined]))
  const query = {
    name: queryNames[kind],
    payload: encodeKeyRequest(Buffer.from(key, isFingerprint(key) ? 'latin1' : 'base64')),
    relayFactor,
  }
  const listener = {
    onAnswer: ({ from, payload }: { readonly from: string; readonly payload: Buffer }): void => {
      const malformed = { ...noKeys, result: false, message: 'its answer is malformed' }
      answers.set(from, decodeKeyAnswer(payload) ?? malformed)
    },
  }
  await pool.query(query, listener)
  const silent = [...answers].filter(([, answer]) => answer === undefined).map(([name]) => name)
  if (silent.length > 0 && Buffer.byteLength(silent.join()) <= namesBytesMax)
    await pool.query({ ...query, nodes: silent }, listener)
  return answers
}

function report(answers: Answers): KeyReport {
  const keys = new Map<string, number>()
  const primaryKeys = new Map<string, number>()
  const remarks = new Map<string, string>()
  let [answered, failed] = [0, 0]
  for (const [name, answer] of answers) {
    if (answer) answered += 1
    if (answer?.result === false) failed += 1
    const remark = answer ? answer.message : 'no answer'
    if (remark !== '') remarks.set(name, remark)
    for (const key of answer?.keys ?? []) keys.set(key, (keys.get(key) ?? 0) + 1)
    const primary = answer?.primaryKey ?? ''
    if (primary !== '') primaryKeys.set(primary, (primaryKeys.get(primary) ?? 0) + 1)
  }
  return { members: answers.size, answered, failed, remarks, keys, primaryKeys }
}
