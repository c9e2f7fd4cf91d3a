/** Nodes, services, checks, keys and sessions of Consul, and the records of our state. */
import { fieldsOf, listOf } from '../../base/msgpack/value.ts'
import { nodeFields } from '../../records/node.ts'
import * as records from '../../records/record.ts'
import { port, service as serviceWithOnePort } from '../../records/service.ts'

export { autopilot } from '../../records/autopilot.ts'
export { check } from '../../records/check.ts'
export { coordinate } from '../../records/coordinate.ts'
export { key } from '../../records/key.ts'
export { session } from '../../records/session.ts'

/** A node as part of a registration. That also carries a service or a check, which are records of their own here. */
export const node = records.record(
  { ...nodeFields, meta: { ...nodeFields.meta, name: 'NodeMeta' }, ...records.stamps },
  { ignored: ['Datacenter', 'Service', 'Check'] },
)

/** Since Consul 1.22, a service may have named `Ports` instead of `Port`. It keeps the default one. */
export const service: typeof serviceWithOnePort = {
  ...serviceWithOnePort,
  read(value) {
    const read = serviceWithOnePort.read(value)
    const ports = listOf(fieldsOf(value)['Ports']).map(fieldsOf)
    const usual = ports.find(({ Default }) => Default === true) ?? ports[0]
    return read.port === 0 && usual ? { ...read, port: port.read(usual['Port']) } : read
  },
}
