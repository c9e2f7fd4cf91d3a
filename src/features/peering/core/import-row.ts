/** Turns one instance of a peer into a row, or tells why it is skipped. Pure. */
import { weightCheckId } from '../../../domain/check-ids.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import { mayBeWithdrawn, worstStatus } from '../../../domain/traffic.ts'
import { formatBytes } from '../../../formats/bytes.ts'
import { readNode } from '../../../consul-json/node.ts'
import { readService } from '../../../consul-json/service.ts'
import { subjectOf } from '../../../dns/answer/subject.ts'
import type { Instance } from '../../../gen/subscribe/Instance.ts'
import type { NodeData, ServiceData } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import { decode } from '../protocol/messages.ts'
import { excerpt, PeerError } from '../protocol/peer-error.ts'
import { importTable, type ImportData } from '../state/imports.ts'
import { nameLengthMax } from './inbox.ts'

export interface ImportPlace {
  readonly peer: string
  readonly namespace: string
  /** Our DNS domains, in lower case and with the longest first. */
  readonly domains: readonly string[]
  /** Ours. */
  readonly datacenter: string
  /** Whether the name of a node means the same agent to the peer and to us. That needs a peer in our datacenter. */
  isCommonAgent(node: string): boolean
}

const instanceBytesMax = 131_072

const invalid = (fault: string): PeerError => new PeerError('protocol', fault)

/** `name` is case-folded. Undefined for a proxy or gateway, because the mesh does not cross. Throws a `PeerError`. */
export function importRow(bytes: Buffer, name: string, place: ImportPlace): ImportData | undefined {
  if (bytes.length > instanceBytesMax) throw invalid(`it is larger than ${formatBytes(instanceBytesMax)}`)
  const { Node, Service, Checks = [] } = decode('Instance', bytes)
  if (Service?.Kind) return undefined
  const node = readNode(Node)
  const service = serviceOf(Service)
  if (!node || !service) throw invalid('it has no node name or no ID')
  if (foldCase(service.name) !== name) throw invalid(`it belongs to "${excerpt(service.name, 64)}"`)
  if (![node.name, service.name, service.id].every(isName))
    throw invalid(`a name has a control character, or more than ${nameLengthMax} characters`)
  if (!hasValidNumbers(Service)) throw invalid('its port or a weight is not between 0 and 65535')
  if (!fitsInDns(node)) throw invalid(`the metadata of its node exceeds ${nodeMetaLimits}`)
  // The weights say the same, and leave the instance to names that select no other.
  const checks = Checks.filter(
    ({ CheckID }) => CheckID !== weightCheckId(service.id) || !mayBeWithdrawn(service.weights),
  )
  const row: ImportData = {
    peer: place.peer,
    datacenter: Node?.Datacenter ?? '',
    node: nodeAtPeer(node, place),
    service: serviceAtPeer(service, place),
    status: checks.length === 0 ? 'none' : worstStatus(checks.map(({ Status = '' }) => ({ status: Status }))),
  }
  // No server could load a snapshot with a row that its record rejects.
  if (!importTable.record.accepts({ ...row, createIndex: 1, modifyIndex: 1 }))
    throw invalid('a field is invalid')
  return row
}

const isName = (name: string): boolean => name.length <= nameLengthMax && !/\p{Cc}/u.test(name)

const nodeMetaLimits = '256 pairs, with keys of 128 characters and values of 8,192'

/** DNS answers carry a node's metadata as TXT records. One that is too long would fail the answer for the whole service. */
function fitsInDns({ meta = {} }: NodeData): boolean {
  const pairs = Object.entries(meta)
  return pairs.length <= 256 && pairs.every(([key, value]) => key.length <= 128 && value.length <= 8_192)
}

/** `readService` would turn any other into 0. A negative port is valid, because some frameworks register -1 for none. */
function hasValidNumbers(sent: Instance['Service']): boolean {
  const { Passing = 0, Warning = 0 } = sent?.Weights ?? {}
  return Math.min(Passing, Warning) >= 0 && Math.max(Passing, Warning, sent?.Port ?? 0) <= 65_535
}

function serviceOf(sent: Instance['Service']): ServiceData | undefined {
  const { 'consul-virtual': _ofMesh, ...tagged } = sent?.TaggedAddresses ?? {}
  return readService({
    ...sent,
    TaggedAddresses: Object.keys(tagged).length > 0 ? tagged : undefined,
    Proxy: undefined,
    Connect: undefined,
  })
}

function nodeAtPeer(node: NodeData, place: ImportPlace): NodeData {
  const taggedAddresses = mapValues(node.taggedAddresses, (address) => addressAtPeer(address, place))
  return { ...node, address: addressAtPeer(node.address, place), taggedAddresses }
}

function serviceAtPeer(service: ServiceData, place: ImportPlace): ServiceData {
  const rewritten = <T extends { readonly address: string }>(holder: T): T => ({
    ...holder,
    address: addressAtPeer(holder.address, place),
  })
  return { ...rewritten(service), taggedAddresses: mapValues(service.taggedAddresses, rewritten) }
}

function mapValues<T>(
  all: Readonly<Record<string, T>> | undefined,
  map: (value: T) => T,
): Readonly<Record<string, T>> | undefined {
  return all && Object.fromEntries(Object.entries(all).map(([key, value]) => [key, map(value)]))
}

/**
 * An instance with the address `smtp.service.consul` means the peer's mail server. Here that name would lead to ours,
 * so it gets the peer's label. Other names in our domain, such as those of prepared queries, have no form for a peer.
 */
export function addressAtPeer(address: string, place: ImportPlace): string {
  const { peer, namespace, domains } = place
  const name = address.toLowerCase().replace(/\.$/, '')
  const domain = domains.find((each) => name === each || name.endsWith(`.${each}`))
  if (domain === undefined || namesCommonAgent(name, place)) return address
  const labels = name.slice(0, -domain.length - 1)
  if (!/.\.(?:service|node)$/.test(labels))
    throw invalid(`its address ${excerpt(address, 64)} would be resolved in this cluster`)
  return [labels, ...(namespace === defaultNamespace ? [] : [namespace, 'ns']), peer, 'peer', domain].join(
    '.',
  )
}

/** An agent has its name in all namespaces, and certificates are made for that name. No certificate has the peer's label. */
function namesCommonAgent(name: string, place: ImportPlace): boolean {
  const { subject, datacenter, nsLabel } = subjectOf(name.split('.'), { ...place, declared: new Map() })
  const isLocalNode = subject.kind === 'node' && datacenter === undefined && nsLabel === undefined
  return isLocalNode && place.isCommonAgent(subject.node)
}
