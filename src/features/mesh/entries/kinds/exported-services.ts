/** Which services peers may use. It only describes: there is no peering. The only name is `default`. */
import { field } from '../../../../records/record.ts'
import { list, text, type TypeOf } from '../../../../records/types.ts'
import { block, foreign, head, omitted, scope, tail } from './fields.ts'

const consumer = block({
  partition: scope.partition,
  peer: omitted('Peer', text),
  samenessGroup: foreign('SamenessGroup', text),
})

const exportedService = block({
  name: field('Name', text),
  namespace: scope.namespace,
  consumers: omitted('Consumers', list(consumer)),
})

export const exportedServices = block({
  ...head('exported-services'),
  services: omitted('Services', list(exportedService)),
  ...tail,
})
export type ExportedServices = TypeOf<typeof exportedServices>
