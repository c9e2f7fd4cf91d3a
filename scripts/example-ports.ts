/** Free ports for the agents and services that an example starts. */
import { once } from 'node:events'
import { createServer, type AddressInfo, type Server } from 'node:net'

export const host = '127.0.0.1'

export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, host), 'listening')
  return (server.address() as AddressInfo).port
}

export async function freePorts<Name extends string>(
  ...names: readonly Name[]
): Promise<Record<Name, number>> {
  const probes = names.map(() => createServer())
  const ports = await Promise.all(probes.map(listen))
  await Promise.all(probes.map((probe) => once(probe.close(), 'close')))
  return Object.fromEntries(names.map((name, at) => [name, ports[at]])) as Record<Name, number>
}
