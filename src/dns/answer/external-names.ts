/** Queries recursors for names outside our domain that our records point to. */
import { rowOf, type Answer, type Row } from './answer.ts'
import { recordType, uint16 } from './message.ts'
import { encodeName, labelBytesMax, nameBytesMax, questionAt, skipName } from './name.ts'
import type { Recursor } from '../sockets/recursor.ts'
import { recordOf } from './records.ts'

const recursionDesired = 0x01
const truncated = 0x02
const pointersMax = 32

/** The client has to look up further targets itself. */
const externalTargetsMax = 16

/** Adds the records that recursors have for the alias and the targets of an answer. */
export async function resolveExternalNames(
  answer: Answer,
  recursor: Recursor,
  type: number,
): Promise<Answer> {
  const { alias, externalTargets, lead, additional } = answer
  // Many name servers refuse queries of type ANY (RFC 8482).
  const wanted = type === recordType.any ? recordType.a : type
  const behind = alias === undefined ? [] : await recordsBehind(alias, wanted, recursor)
  const targets = externalTargets.slice(0, externalTargetsMax)
  const beside = await Promise.all(targets.map((name) => recordsBehind(name, recordType.a, recursor)))
  return {
    ...answer,
    lead: [...lead, ...behind],
    additional: [...additional, ...beside.flat().map(({ record }) => record)],
  }
}

async function recordsBehind(name: string, type: number, recursor: Recursor): Promise<readonly Row[]> {
  const question = questionFor(name, type)
  if (!question) return []
  const first = await recursor.ask(question, false)
  const reply = first && isTruncated(first) ? ((await recursor.ask(question, true)) ?? first) : first
  return reply ? recordsOf(reply) : []
}

const isTruncated = (reply: Buffer): boolean => ((reply[2] as number) & truncated) !== 0

function questionFor(name: string, type: number): Buffer | undefined {
  const encoded = encodeName(name)
  if (!encoded) return undefined
  const header = Buffer.from([0, 0, recursionDesired, 0, 0, 1, 0, 0, 0, 0, 0, 0])
  return Buffer.concat([header, encoded, Buffer.of(type >> 8, type & 0xff, 0, 1)])
}

/** Returns the aliases and addresses among the answers, with their TTL. */
function recordsOf(reply: Buffer): Row[] {
  const rows: Row[] = []
  const questionEnd = uint16(reply, 4) === 0 ? questionAt : skipName(reply, questionAt) + 4
  let at = questionEnd < questionAt ? reply.length : questionEnd
  for (let left = uint16(reply, 6); left > 0; left--) {
    const head = skipName(reply, at)
    if (head < 0 || head + 10 > reply.length) break
    const end = head + 10 + uint16(reply, head + 8)
    if (end > reply.length) break
    const owner = wholeName(reply, at)
    const type = uint16(reply, head)
    const data = type === recordType.cname ? wholeName(reply, head + 10) : reply.subarray(head + 10, end)
    const isWanted = type === recordType.a || type === recordType.aaaa || type === recordType.cname
    if (isWanted && owner && data) {
      rows.push(rowOf(recordOf(type, data, { owner, ttl: reply.readUInt32BE(head + 4) })))
    }
    at = end
  }
  return rows
}

/** Expands compression pointers. Returns undefined if they form a loop or the name is malformed. */
function wholeName(packet: Buffer, from: number): Buffer | undefined {
  const labels: Buffer[] = []
  let at = from
  for (let pointers = 0; at < packet.length && labels.length < 128;) {
    const length = packet[at] as number
    if (length === 0) {
      const name = Buffer.concat([...labels, Buffer.of(0)])
      return name.length <= nameBytesMax ? name : undefined
    }
    if (length <= labelBytesMax) {
      labels.push(packet.subarray(at, at + 1 + length))
      at += 1 + length
      continue
    }
    if (length < 0xc0 || ++pointers > pointersMax || at + 1 >= packet.length) return undefined
    at = uint16(packet, at) & 0x3fff
  }
  return undefined
}
