/** Backfills `proxy` and `connect` for the services that Consul agents registered below format level 4. */
import { TimeSlice } from '../../../base/steps.ts'
import type { Registry } from '../../../ports/registry.ts'
import { withSentProxy } from '../../../records/service.ts'
import { type Command, type ServiceRecord } from '../../../state/index.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'

/** Consul agents see no change in their services, so they would never register them again. */
export const open = async ({ registry }: ServerPorts): Promise<FeatureOnServer> => ({
  whileLeader: (repeat) =>
    repeat({
      purpose: "add the proxies of Consul's agents to the mesh",
      run: (leading) => upgradeProxies(registry, () => leading.cancelled),
    }),
})

export async function upgradeProxies(
  registry: Pick<Registry, 'state' | 'write'>,
  isStopped: () => boolean,
): Promise<void> {
  const { state } = registry
  const slice = new TimeSlice()
  for (const { name } of state.nodes().run().value) {
    if (slice.isUsedUp) await slice.renew()
    if (isStopped()) return
    const services = state.registeredNode(name).run().value?.services ?? []
    const commands = services.flatMap((service) => upgradeOf(service) ?? [])
    if (commands.length > 0) await Promise.all(commands.map((command) => registry.write(command)))
  }
}

/** The command fails if the service has changed in the meantime, in which case it needs no upgrade. */
function upgradeOf(record: ServiceRecord): Command | undefined {
  const upgraded = withSentProxy(record)
  if (upgraded === record) return undefined
  const { node, createIndex: _, modifyIndex: index, ...service } = upgraded
  return { type: 'transaction', operations: [{ on: 'service', verb: 'cas', node, service, index }] }
}
