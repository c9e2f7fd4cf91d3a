/** After `services share`: what the target still cannot reach. It asks over HTTP, because the command may have no DNS. */
import type { Instance } from '../../../../sdk/src/gen/api.ts'
import { printable } from '../../../formats/printable.ts'
import { CliError } from '../../cli-error.ts'
import type { Half, Pair } from './pair.ts'
import { readPeering } from './requests.ts'
import { importProblemOf } from './resolving.ts'

/** Each takes a request, and thousands of instances usually have the same fault. */
const addressesMax = 20

/** A name of the source, as the import has rewritten it. */
interface PeerName {
  readonly kind: 'service' | 'node'
  /** For a service, it may begin with a tag. */
  readonly name: string
}

export async function addressWarnings(
  pair: Pair,
  service: string,
  instances: readonly Instance[],
): Promise<readonly string[]> {
  const { source, target } = pair
  const problem = importProblemOf(await readPeering(target.api, target.peer), service)
  const warnings = problem ? [`${service} is incomplete in ${target.namespace}: ${problem}`] : []
  const addresses = new Set(instances.map(({ Node, Service }) => Service.Address || Node.Address))
  const named = addresses.values().flatMap((address) => peerNameIn(address, target) ?? [])
  for (const each of named.take(addressesMax)) {
    if (await resolves(target, each)) continue
    const remedy =
      each.kind === 'service'
        ? `export that service too, with 'services export -namespace=${source.namespace} -name=${lastLabel(each.name)} -consumer-peers=${source.peer}'`
        : `that node is no agent, and has no exported service; register ${service} with an IP address`
    warnings.push(
      `${service} has the address ${each.name}.${each.kind}, which does not resolve in ${target.namespace}; ${remedy}`,
    )
  }
  return warnings.map(printable)
}

/** `smtp.service.dev.ns.ns-default.peer.consul` gives the service `smtp`. */
function peerNameIn(address: string, { namespace, peer }: Half): readonly [PeerName] | undefined {
  const place = `${namespace === 'default' ? '' : `.${namespace}.ns`}.${peer}.peer.`
  const labels = address.slice(0, Math.max(0, address.lastIndexOf(place)))
  const kind = lastLabel(labels)
  if (kind !== 'service' && kind !== 'node') return undefined
  return [{ kind, name: labels.slice(0, -kind.length - 1) }]
}

const lastLabel = (name: string): string => name.slice(name.lastIndexOf('.') + 1)

async function resolves({ api, peer }: Half, { kind, name }: PeerName): Promise<boolean> {
  const query = { peer, consistent: true }
  try {
    if (kind === 'node')
      return (await api.call('GET /v1/catalog/node/{node}', { path: { node: name }, query })) !== null
    for (const each of new Set([lastLabel(name), name]))
      if (
        (await api.call('GET /v1/catalog/service/{service}', { path: { service: each }, query })).length > 0
      )
        return true
    return false
  } catch (error) {
    // The service may still be on its way. The share itself has worked, so this must not fail the command.
    if (error instanceof CliError) return true
    throw error
  }
}
