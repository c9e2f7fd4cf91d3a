/** The DNS client of the programs on a host. */
import { decodeReply, encodeQuestion } from '../../support/dns-client.ts'
import type { World } from '../host/world.ts'
import type { Host } from './host.ts'

export interface Lookup {
  readonly status: string
  /** Undefined if the lookup failed. */
  readonly addresses: readonly string[] | undefined
}

const answerCodes: Readonly<Record<number, string>> = { 0: 'NOERROR', 3: 'NXDOMAIN' }

export async function lookUp(
  world: World,
  host: Pick<Host, 'machine' | 'address'>,
  name: string,
  timeoutMs = 6_000,
): Promise<Lookup> {
  const query = encodeQuestion({ name, type: 'A', ednsBytes: 4_096 })
  const bytes = await world.exchange(host.machine, { host: host.address, port: 8600 }, query, timeoutMs)
  if (!bytes) return { status: 'a timeout', addresses: undefined }
  const { code, answers } = decodeReply(bytes)
  const status = answerCodes[code]
  return status
    ? { status, addresses: answers.map(({ data }) => data) }
    : { status: `code ${code}`, addresses: undefined }
}
