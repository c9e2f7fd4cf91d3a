/** Validates the named ports of a registration. The messages begin with those of Consul's Go client. */
import { failure } from '../base/failure.ts'
import type { NamedPort } from '../records/service.ts'

const portsMax = 1_024
const nameBytesMax = 255

interface WithPorts {
  readonly Port: number
  readonly Ports: readonly NamedPort[]
}

export function refuseBadPorts(body: WithPorts, code: 'api.bad-request' | 'api.failed'): void {
  const reason = body.Ports.length > 0 ? (listFault(body.Ports) ?? defaultFault(body)) : undefined
  if (reason !== undefined) throw failure(code, { reason })
}

function listFault(ports: readonly NamedPort[]): string | undefined {
  if (ports.length > portsMax)
    return `Ports has ${ports.length} entries, but a service may have at most ${portsMax}`
  const names = new Set<string>()
  for (const { name, port } of ports) {
    if (name.trim() === '') return `Ports.Name cannot be empty; give port ${port} a name`
    if (Buffer.byteLength(name) > nameBytesMax)
      return `Ports.Name of port ${port} is too long; use at most ${nameBytesMax} bytes`
    if (port <= 0) return `Ports.Port must be non-zero; give ${JSON.stringify(name)} a port from 1 to 65535`
    if (names.has(name)) return `Ports.Name ${JSON.stringify(name)} has to be unique`
    names.add(name)
  }
  return undefined
}

/** `Port` may repeat the default port, so that a client can send back a service that it has read. */
function defaultFault({ Port: port, Ports: ports }: WithPorts): string | undefined {
  const [first, second] = ports.filter(({ isDefault }) => isDefault)
  if (!first) return 'one of the Ports must be marked as Default'
  if (second) {
    return `only one port can be marked as default; choose ${JSON.stringify(first.name)} or ${JSON.stringify(second.name)}`
  }
  if (port === 0 || port === first.port) return undefined
  return `Port ${port} differs from the default port in Ports, ${first.port}; remove Port`
}
