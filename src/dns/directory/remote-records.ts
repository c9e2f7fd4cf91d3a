/** Decodes records from the API of a server, as far as DNS needs them. */
import { realStatus } from '../../domain/protected-status.ts'
import { readStatus } from '../../consul-json/check.ts'
import { markedWeights } from '../../consul-json/instance.ts'
import { membersOf } from '../../records/decode.ts'
import { node } from '../../records/node.ts'
import { readService } from '../../consul-json/service.ts'
import type { Instance, Node, AddressOwner } from './directory.ts'

/** Reads the rows of `/v1/health/service/:name`. */
export function readInstances(json: unknown): readonly Instance[] {
  return rowsOf(json).flatMap((row) => {
    const { Node, Service, Checks, Protected } = membersOf(row)
    const service = readService(Service)
    if (!service) return []
    // Keep only the required fields, because there may be thousands of instances.
    const { name, tags, address, port, ports, taggedAddresses } = service
    const weights = markedWeights(service.weights, membersOf(row))
    const peer = membersOf(Service)['PeerName']
    return {
      node: node.fromJson(Node),
      service: { name, tags, address, port, taggedAddresses, weights, ...(ports && { ports }) },
      checks: rowsOf(Checks).map((check) => ({
        status: readStatus(
          Protected === true ? realStatus(membersOf(check), true) : membersOf(check)['Status'],
        ),
      })),
      ...(Protected === true && { protectedAs: 'critical' as const }),
      ...(typeof peer === 'string' && peer !== '' && { peer: { name: peer } }),
    }
  })
}

function rowsOf(json: unknown): readonly unknown[] {
  return Array.isArray(json) ? json : []
}

/** Reads the result of `/v1/catalog/node/:name`. */
export function readNode(json: unknown): { readonly node: Node } | undefined {
  return json ? { node: node.fromJson(membersOf(json)['Node']) } : undefined
}

/** Reads the result of `/v1/catalog/datacenters`. */
export function readDatacenters(json: unknown): readonly string[] {
  return ((json ?? []) as readonly string[]).map((name) => name.toLowerCase())
}

export function readAddressOwner(json: unknown): AddressOwner | undefined {
  return (json ?? undefined) as AddressOwner | undefined
}
