/** Parses names into the subject that they refer to. */
import { namespaceFault } from '../../domain/namespace.ts'
import type { DeclaredName } from '../declared-name.ts'
import { hexOfReversed, ipOfHex, isReversedNet } from './ip.ts'
import { labelText } from './name.ts'
import { isPeer, placeOfPeer } from './peer-place.ts'

export type Subject =
  | { readonly kind: 'service'; readonly names: readonly ServiceName[]; readonly isSrvOnly: boolean }
  | { readonly kind: 'node'; readonly node: string }
  | { readonly kind: 'declared'; readonly declaration: DeclaredName; readonly name: string }
  | { readonly kind: 'address'; readonly ip: Buffer }
  /** In hexadecimal digits. */
  | { readonly kind: 'reverse'; readonly address: string }
  /** A partial address in a reverse zone, or an invalid one. */
  | { readonly kind: 'net'; readonly exists: boolean }
  /** The domain itself. */
  | { readonly kind: 'domain' }
  /** An empty non-terminal: names exist below it, but it has no records. Only if its datacenter exists. */
  | { readonly kind: 'between' }
  /** In our domain, but it does not exist. */
  | { readonly kind: 'nothing' }
  /** Outside our domain. */
  | { readonly kind: 'foreign' }

/** Services and tags may contain dots. */
export interface ServiceName {
  readonly service: string
  readonly tag: string
  /** The name of a port that the instances must have. */
  readonly port?: string
}

export interface ParsedName {
  /** The domain at the end of the name. Undefined if it is not ours. */
  readonly domain: string | undefined
  /** The datacenter in the name, unless it is our own. It may be a peer, as `east.peer`. */
  readonly datacenter?: string | undefined
  /** The label before `.ns`, if the name has one. */
  readonly nsLabel?: string | undefined
  readonly subject: Subject
  /** The labels from the keyword on. A resolver may have only this zone configured, and reject answers about others. */
  readonly zone: readonly string[]
}

export interface LocalNames {
  /** The longest first, because one may end in the other. All in lower case. */
  readonly domains: readonly string[]
  readonly datacenter: string
  /** The names of features, by label. */
  readonly declared: ReadonlyMap<string, DeclaredName>
}

const nothing: Subject = { kind: 'nothing' }
const between: Subject = { kind: 'between' }
const foreign: ParsedName = { domain: undefined, subject: { kind: 'foreign' }, zone: [] }
/** Consul reserves these labels, so they never name a datacenter, even if no feature declares them. */
const keywords = new Set(['service', 'node', 'addr', 'connect', 'ingress', 'virtual'])
/** Those, and the labels that follow the name of a datacenter, a peer, a namespace or a port. */
export const reservedLabels: readonly string[] = [...keywords, 'dc', 'peer', 'ns', 'port']

/** Takes the labels of a query in lower case. */
export function subjectOf(
  labels: readonly string[],
  { domains, datacenter, declared }: LocalNames,
): ParsedName {
  const reverse = reversed(labels)
  if (reverse) return reverse
  const domain = domains.find((each) => endsIn(labels, each.split('.')))
  if (domain === undefined) return foreign
  const own = labels.slice(0, labels.length - domain.split('.').length)
  if (own.length === 0) return { domain, zone: labels, subject: { kind: 'domain' } }
  const { nsLabel, others } = namespaceIn(own, { datacenter, declared })
  const { keyword, before, after: rest } = keywordIn(others, declared)
  const isBare = keyword === '' && before.length === 0
  const { port, after } = keyword === 'service' || keyword === '' ? portIn(rest) : { after: rest }
  const zone = labels.slice(isBare ? own.length : before.length)
  const subject = isBare
    ? between
    : withPort(subjectBefore(keyword, before.map(labelText), declared.get(keyword)), port)
  // Addresses do not depend on a datacenter, and `dc`, `peer` and `port` are above all datacenters, peers and ports.
  const isEverywhere =
    subject.kind === 'address' ||
    (isBare && others.length === 1 && ['dc', 'peer', 'port'].includes(others[0] as string))
  if (after.length === 0 || isEverywhere) return { domain, zone, subject, nsLabel }
  const named = datacenterIn(after)
  // A peer shares only services and their nodes, not its queries or its mesh.
  if (named === undefined || (isPeer(named) && declared.has(keyword)))
    return { domain, zone, subject: nothing }
  return { domain, zone, subject, nsLabel, datacenter: named === datacenter ? undefined : named }
}

function endsIn(labels: readonly string[], end: readonly string[]): boolean {
  const skipped = labels.length - end.length
  return skipped >= 0 && end.every((label, index) => labels[skipped + index] === label)
}

/**
 * We do not know which reverse zones are delegated to us, so a negative answer is only
 * valid for the zone directly above the name.
 */
function reversed(labels: readonly string[]): ParsedName | undefined {
  const isV4 = endsIn(labels, ['in-addr', 'arpa'])
  if (!isV4 && !endsIn(labels, ['ip6', 'arpa'])) return undefined
  const digits = labels.slice(0, -2)
  const address = hexOfReversed(digits, isV4)
  const exists = isReversedNet(digits, isV4)
  const subject: Subject = address === undefined ? { kind: 'net', exists } : { kind: 'reverse', address }
  return { domain: undefined, zone: labels.slice(exists ? 0 : 1), subject }
}

interface Found {
  /** Empty in names of a datacenter, and in RFC 2782 names without a keyword. */
  readonly keyword: string
  readonly before: readonly string[]
  readonly after: readonly string[]
}

/** The last keyword is decisive, because service names and tags may be keywords too. */
function keywordIn(labels: readonly string[], declared: LocalNames['declared']): Found {
  for (let at = labels.length - 1; at >= 0; at--) {
    const label = labels[at] as string
    if (keywords.has(label) || declared.has(label))
      return { keyword: label, before: labels.slice(0, at), after: labels.slice(at + 1) }
    if (label.startsWith('_'))
      return { keyword: '', before: labels.slice(0, at + 1), after: labels.slice(at + 1) }
  }
  return { keyword: '', before: [], after: labels }
}

/**
 * Takes `dev.ns` out of the labels after the keyword. That comes first, because a namespace may be named like
 * a keyword. In `web.service.ns`, `ns` remains a datacenter.
 */
function namespaceIn(
  labels: readonly string[],
  { datacenter, declared }: Omit<LocalNames, 'domains'>,
): { readonly nsLabel?: string; readonly others: readonly string[] } {
  let at = labels.length - 1
  const isKeyword = (label = ''): boolean => keywords.has(label) || declared.has(label)
  // In `service.peer`, `peer` is a datacenter.
  const endsPeer = (): boolean => labels[at] === 'peer' && !isKeyword(labels[at - 1])
  while (labels[at] === 'dc' || labels[at] === 'port' || endsPeer()) at -= 2
  if (labels[at] !== 'ns') return { others: labels }
  // Resolvers query `ns.consul` and `dev.ns.consul` on their way to a longer name.
  if (at === 0) return { others: labels.slice(1) }
  const namespace = labels[at - 1] ?? ''
  const { keyword, before } = keywordIn(labels.slice(0, at - 1), declared)
  // `_web._tcp.service.ns` and `node.service.ns` were names in a datacenter `ns` before there were namespaces.
  const followsKeyword = at === labels.length - 1 && isKeyword(namespace)
  const needsKeyword = at > 1 && (keyword === '' || before.length === 0)
  if (followsKeyword && (datacenter === 'ns' || needsKeyword)) return { others: labels }
  const isPlaced = at === 1 || keyword !== '' || before.length > 0
  return isPlaced && namespaceFault(namespace) === undefined
    ? { nsLabel: namespace, others: labels.toSpliced(at - 1, 2) }
    : { others: labels }
}

/**
 * Adds the namespace to one of our names that lacks it. A resolver may follow an alias or a target at another
 * agent, whose default differs.
 */
export function qualified(name: string, namespace: string | undefined, place: LocalNames): string {
  if (namespace === undefined) return name
  const bare = name.replace(/\.$/, '')
  const { subject, domain = '', nsLabel: own } = subjectOf(bare.toLowerCase().split('.'), place)
  if (own !== undefined || !['service', 'node', 'declared'].includes(subject.kind)) return name
  return `${bare.slice(0, -domain.length)}${namespace}.ns.${domain}`
}

/** The labels between the keyword and the domain, in the names that answers point to. */
export function placeLabels(datacenter: string, namespace: string | undefined): string {
  if (namespace === undefined) return datacenter
  return `${namespace}.ns.${isPeer(datacenter) ? datacenter : `${datacenter}.dc`}`
}

/** Takes `grpc.port` out of the labels after the keyword, before or after those of the datacenter. */
function portIn(labels: readonly string[]): { readonly port?: string; readonly after: readonly string[] } {
  const at = labels.indexOf('port', 1)
  return at < 0
    ? { after: labels }
    : { port: labelText(labels[at - 1] as string), after: labels.toSpliced(at - 1, 2) }
}

function withPort(subject: Subject, port: string | undefined): Subject {
  if (port === undefined || subject.kind !== 'service') return subject
  return { ...subject, names: subject.names.map((name) => ({ ...name, port })) }
}

/** Accepts `dc1`, `dc1.dc` as used by newer clients, and `east.peer`. */
function datacenterIn([name = '', kind = 'dc', ...more]: readonly string[]): string | undefined {
  if (more.length > 0 || !/^[a-z0-9_-]+$/.test(name)) return undefined
  if (kind === 'peer') return placeOfPeer(name)
  return kind === 'dc' ? name : undefined
}

const keywordsServed = new Set(['service', 'node', 'addr'])
/** Service names with more labels than this are not searched for. */
const serviceLabelsMax = 8

function subjectBefore(
  keyword: string,
  before: readonly string[],
  declaration: DeclaredName | undefined,
): Subject {
  const last = before.at(-1)
  if (last === undefined) return declaration || keywordsServed.has(keyword) ? between : nothing
  if (keyword === 'node') return { kind: 'node', node: before.join('.') }
  if (keyword === 'addr') {
    const ip = before.length === 1 ? ipOfHex(last) : undefined
    return ip ? { kind: 'address', ip } : nothing
  }
  if (!declaration && keyword !== 'service' && keyword !== '') return nothing
  // Resolvers query `_tcp` and the like on their way to a longer name.
  if (before.length === 1 && last.startsWith('_')) return between
  const isRfc2782 = /^_./.test(before[0] ?? '') && last.startsWith('_')
  const rfc2782Name = before.slice(0, -1).join('.').slice(1)
  // The protocol makes no difference.
  if (declaration) return { kind: 'declared', declaration, name: isRfc2782 ? rfc2782Name : before.join('.') }
  const isSrvOnly = keyword === ''
  if (isRfc2782) {
    const tag = last === '_tcp' ? '' : last.slice(1)
    return { kind: 'service', names: [{ service: rfc2782Name, tag }], isSrvOnly }
  }
  return { kind: 'service', names: serviceNames(before), isSrvOnly }
}

/**
 * Possible interpretations in order of priority: the last label as
 * the service, then the longest service name.
 */
function serviceNames(labels: readonly string[]): readonly ServiceName[] {
  const split = (at: number): ServiceName => ({
    service: labels.slice(at).join('.'),
    tag: labels.slice(0, at).join('.'),
  })
  const last = labels.length - 1
  const first = Math.max(0, labels.length - serviceLabelsMax)
  return [split(last), ...Array.from({ length: last - first }, (_, index) => split(first + index))]
}
