/** A host's side of the exchange: it asks one server after the other, until one gives the answer that it waits for. */
import type { Random } from '../../../base/random.ts'
import { parseAddress } from '../../../base/address.ts'
import type { AgentConfig } from '../../../config/config.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import { ask, type Answer, type Application } from '../exchange.ts'
import type { Place } from '../invitation.ts'
import { serverPortsOf } from '../join-addresses.ts'

export interface Round {
  readonly place: Place
  readonly tls: TlsSettings
  readonly application: Application
  /** Sent only to a server that does not know the host. */
  readonly spare?: Application['invitation']
  /** Server ports. Each list is asked in random order, before the next, and before the hosts in `retry_join`. */
  readonly servers: readonly (readonly string[])[]
  readonly joining: Pick<AgentConfig, 'retryJoin' | 'ports'> | undefined
  readonly isFinal: (answer: Answer) => boolean
  readonly random: Random
}

/** Never rejects. `failures` has the servers that gave no answer. */
export async function askAround(
  round: Round,
): Promise<{ readonly answers: readonly Answer[]; readonly failures: readonly string[] }> {
  const [answers, failures, asked] = [[] as Answer[], [] as string[], new Set<string>()]
  for await (const address of addressesOf(round)) {
    if (asked.has(address)) continue
    asked.add(address)
    try {
      const answer = await askServer(address, round)
      answers.push(answer)
      if (round.isFinal(answer)) break
    } catch (error) {
      failures.push(`${address}: ${reasonOf(error as NodeJS.ErrnoException)}`)
    }
  }
  return { answers, failures: failures.toSorted() }
}

async function* addressesOf({ servers, joining, random }: Round): AsyncGenerator<string> {
  for (const list of servers) {
    const start = Math.floor(random.next() * list.length)
    yield* [...list.slice(start), ...list.slice(0, start)]
  }
  if (!joining) return
  const ports = servers.flat().flatMap((address) => parseAddress(address, 0)?.port ?? [])
  yield* await serverPortsOf(joining.retryJoin, [...new Set([...ports, joining.ports.server])])
}

async function askServer(address: string, { place, tls, application, spare }: Round): Promise<Answer> {
  const send = (to: string, request: Application): Promise<Answer> => ask(to, request, { ...place, tls })
  let request = application
  let answer = await send(address, request)
  if (answer.kind === 'unknown' && spare)
    answer = await send(address, (request = { ...application, invitation: spare }))
  const first = answer
  if (first.kind !== 'later' || !first.leader) return first
  return send(first.leader, request).catch(({ message }: Error) => ({
    ...first,
    reason: `the leader at ${first.leader} does not answer: ${message}`,
  }))
}

function reasonOf({ code = '', name, message }: NodeJS.ErrnoException): string {
  if (/CERT|ISSUER|SIGNATURE/.test(code))
    return `it is not a server with this host's cluster key (${message})`
  return name === 'TimeoutError' ? 'it does not answer' : message
}
