/**
 * The gossip tag in which an agent reports on its proxies: its own default intention policy, the most common state,
 * the instances in another state, and the services of unregistered Envoys. An example is `d.ef.4kq9bf.~Zp3a`. The
 * tag contains no names, and does not change while similar proxies come and go.
 */
import { hash } from 'node:crypto'
import { compareText } from '../../../../base/order.ts'
import type { DefaultPolicy } from '../../intentions/intention.ts'
import { unseen, type Running } from './running.ts'

/** The name of the gossip tag in which an agent reports on its proxies. */
export const reportTag = 'proxies'

export interface HostReport {
  readonly running: Running
  /** Undefined if the reporting agent uses the servers' default. */
  readonly ownPolicy: DefaultPolicy | undefined
}

/** An agent's tags are limited to 512 bytes in total. */
export const exceptionsMax = 16
export const straysMax = 4

const clients = { e: 'envoy', b: 'built-in', s: 'grpc-server', c: 'grpc-client', a: 'any' } as const
const states = { f: 'following', l: 'lacking', b: 'behind', u: 'unseen' } as const
const policies = { a: 'allow', d: 'deny' } as const

const letterOf = (letters: object, value: unknown): string =>
  Object.entries(letters).find(([, each]) => each === value)?.[0] ?? '-'
const valueIn = <T>(letters: Readonly<Record<string, T>>, letter = ''): T | undefined => letters[letter]

const codeOf = ({ client, state }: Running): string => letterOf(clients, client) + letterOf(states, state)
const keyOf = (id: string): string => hash('sha256', id, 'base64url').slice(0, 4)

/** `instances` is keyed by instance ID. Returns undefined if there are no instances. */
export function encodeReport(
  instances: ReadonlyMap<string, Running>,
  ownPolicy: DefaultPolicy | undefined,
): string | undefined {
  const codes = new Map<string, string>()
  for (const [id, running] of instances) {
    const [key, code] = [keyOf(id), codeOf(running)]
    codes.set(key, (codes.get(key) ?? code) === code ? code : codeOf(unseen))
  }
  const groups = [...Map.groupBy(codes, ([, code]) => code)]
  const [[usual] = []] = groups.toSorted(
    ([a, some], [b, others]) => others.length - some.length || compareText(a, b),
  )
  if (usual === undefined) return undefined
  const but = (common: string): string[] =>
    [...codes].flatMap(([key, code]) => (code === common ? [] : key + code)).toSorted()
  const report = (common: string, exceptions: readonly string[]): string =>
    [letterOf(policies, ownPolicy), common, ...exceptions].join('.')
  if (but(usual).length <= exceptionsMax) return report(usual, but(usual))
  // If the report is too large, it drops detail: first the proxy types, and finally everything.
  const vague = new Map([...instances].map(([id, { state }]) => [id, { state, client: 'any' as const }]))
  const isVague = [...instances.values()].every(({ client }) => client === 'any')
  return isVague ? report(codeOf(unseen), []) : encodeReport(vague, ownPolicy)
}

/** Anything that cannot be parsed counts as unseen. */
export function decodeReport(tag: string, id: string): HostReport {
  const [policy, usual = '', ...exceptions] = tag.split('.')
  const key = keyOf(id)
  const code = exceptions.find((each) => each.startsWith(key))?.slice(key.length) ?? usual
  const [client, state] = [valueIn(clients, code[0]), valueIn(states, code[1])]
  return {
    running: client && state ? { client, state } : unseen,
    ownPolicy: valueIn(policies, policy?.charAt(0)),
  }
}

/** Adds the services for which an Envoy runs without its registration. A bare `~` stands for any service. */
export function withStrays(report: string | undefined, services: readonly string[]): string | undefined {
  const keys = [...new Set(services.map((service) => `~${keyOf(service)}`))].toSorted()
  if (keys.length === 0) return report
  return [report ?? `-.${codeOf(unseen)}`, ...(keys.length > straysMax ? ['~'] : keys)].join('.')
}

export function mayHaveStray(tag: string, service: string): boolean {
  return tag.includes('~') && tag.split('.').some((each) => each === '~' || each === `~${keyOf(service)}`)
}
