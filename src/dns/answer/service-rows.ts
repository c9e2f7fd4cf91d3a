/** SRV records of service instances, with additional records that save the client another query. */
import { followsWeights, trafficWeights } from '../../domain/traffic.ts'
import { pointerPlaceholder, rowWithTarget, type Row, type Target } from './answer.ts'
import type { Instance } from '../directory/directory.ts'
import type { ToCandidate } from './candidates.ts'
import { parseIp } from '../../base/ip.ts'
import { recordType } from './message.ts'
import { encodeName, isHostName } from './name.ts'
import { isPeer } from './peer-place.ts'
import { addressRecord, MetaEncoder, srvRecord, srvTargetAt } from './records.ts'

export interface RowSettings {
  /** With the namespace, if names need one. */
  readonly datacenter: string
  /** Adds the namespace to an address that is one of our names. */
  readonly qualify: (name: string) => string
  readonly domain: string
  readonly ttl: number
  /** The owner of the records, which is the queried name. */
  readonly owner: Buffer
  /** The labels that names are compressed against. Undefined if compression is disabled. */
  readonly question: readonly string[] | undefined
  readonly additionalMeta: boolean
  readonly evaluate: ToCandidate
  /** Returns records of a name in our own domain. They start with a pointer placeholder. */
  readonly addressesOf: (name: string) => readonly Buffer[]
}

const srvWeightMax = 65_535

/** Tagged addresses distinguish IPv4 and IPv6. Like Consul, we prefer IPv6. */
function families(type: number): readonly string[] {
  if (type === recordType.a) return ['lan_ipv4']
  return type === recordType.aaaa ? ['lan_ipv6'] : ['lan_ipv6', 'lan_ipv4']
}

export function nodeAddress({ address, taggedAddresses }: Instance['node'], type: number): string {
  const family = families(type).find((each) => taggedAddresses?.[each])
  return (family !== undefined && taggedAddresses?.[family]) || address
}

/** The address of an instance for this record type. */
export function serviceAddress({ node, service }: Instance, type: number): string {
  const { address, taggedAddresses } = service
  if (address === '') return nodeAddress(node, type)
  const family = families(type).find((each) => taggedAddresses?.[each]?.address)
  return (family !== undefined && taggedAddresses?.[family]?.address) || address
}

/** Creates one row for each address and port of a node. */
export function serviceRows(instances: readonly Instance[], settings: RowSettings): Row[] {
  const rows = new Map<string, Row>()
  const targets = new Map<string, Target>()
  const encoder = new MetaEncoder()
  // SRV clients use equal shares if all records have weight 0.
  const scale = followsWeights(instances, settings.evaluate) ? weightScaleOf(instances, settings.evaluate) : 0
  for (const instance of instances) {
    const { node, service } = instance
    const key = `${node.name} ${service.address} ${service.port}`
    if (rows.has(key)) continue
    const name = targetName(instance, settings)
    const target = targets.get(name) ?? targetOf(name, instance, settings, encoder)
    if (!target) continue
    targets.set(name, target)
    const { ttl, owner, question } = settings
    const weight = scale * settings.evaluate(instance).weight
    const record = srvRecord(target.name, { owner, ttl, weight, port: service.port })
    const targetAt = owner.length + srvTargetAt
    rows.set(key, rowWithTarget(record, { target, targetAt, isShort: question !== undefined }))
  }
  return [...rows.values()]
}

/**
 * HAProxy divides SRV weights by 256 and rounds up, so 95 and 5 would get equal shares. Scaling keeps the proportions
 * for all other clients. Registered weights alone stay as in Consul.
 */
function weightScaleOf(instances: readonly Instance[], evaluate: ToCandidate): number {
  if (!instances.some(({ service }) => service.weights.isOverridden)) return 1
  const largest = instances.reduce((most, each) => Math.max(most, evaluate(each).weight), 1)
  return Math.min(256, Math.floor(srvWeightMax / largest))
}

/**
 * Returns the weight of each address for this record type: the sum over the instances that have it. Undefined if all
 * instances weigh the same, as most do. Their addresses then get equal shares, as in Consul.
 */
export function addressWeights(
  instances: readonly Instance[],
  type: number,
  evaluate: ToCandidate,
): ReadonlyMap<string, number> | undefined {
  const usual = instances[0]?.service.weights.passing
  if (instances.every(({ service: { weights } }) => weights.passing === usual && weights.warning === usual))
    return undefined
  const weightOf = trafficWeights(instances, evaluate)
  const weights = new Map<string, number>()
  for (const instance of instances) {
    const address = serviceAddress(instance, type)
    weights.set(address, (weights.get(address) ?? 0) + weightOf(instance))
  }
  return weights
}

function targetName(instance: Instance, { datacenter, domain, qualify }: RowSettings): string {
  const { node, service } = instance
  const address = serviceAddress(instance, recordType.srv)
  const ip = parseIp(address)
  if (!ip) return qualify(address)
  const nodeName = `${node.name}.node.${datacenter}.${domain}`
  // Some node names are not valid in DNS, but their addresses always have a valid name.
  const isNode = service.address === '' && address === node.address && encodeName(nodeName) !== undefined
  return isNode ? nodeName : `${ip.toString('hex')}.addr.${datacenter}.${domain}`
}

function targetOf(
  name: string,
  instance: Instance,
  settings: RowSettings,
  encoder: MetaEncoder,
): Target | undefined {
  const encoded = encodeName(name)
  const ip = parseIp(serviceAddress(instance, recordType.srv))
  if (!encoded || (!ip && !isHostName(name))) return undefined
  const { ttl, datacenter, domain, question, additionalMeta, addressesOf } = settings
  const { node } = instance
  const addresses = ip ? [addressRecord(ip, { owner: pointerPlaceholder, ttl })] : addressesOf(name)
  const nodeName = `${node.name}.node.${datacenter}.${domain}`
  const isNode = name === nodeName
  const owner = isNode ? pointerPlaceholder : encodeName(nodeName, question)
  // Under a plain name, the metadata of a peer's node would appear as that of a local node with its name.
  const hasNodeName = !instance.peer || isPeer(datacenter)
  const meta = additionalMeta && owner && hasNodeName ? encoder.recordsOf(node.meta, { owner, ttl }) : []
  const own = isNode ? [...addresses, ...meta] : addresses
  return { name: encoded, own, others: isNode ? [] : meta, message: 0 }
}
