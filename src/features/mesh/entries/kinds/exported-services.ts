/** Which services peers may use. The only valid name is `default`. */
import { field } from '../../../../records/record.ts'
import { list, text, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty, scope, unsupported } from './fields.ts'

const consumer = entryRecord({
  partition: scope.partition,
  peer: omitEmpty('Peer', text),
  samenessGroup: unsupported('SamenessGroup', text),
})

const exportedService = entryRecord({
  name: field('Name', text),
  namespace: scope.namespace,
  consumers: omitEmpty('Consumers', list(consumer)),
})

export const exportedServices = entryRecord({
  ...kindAndName('exported-services'),
  services: omitEmpty('Services', list(exportedService)),
  ...metaAndIndexes,
})
export type ExportedServices = TypeOf<typeof exportedServices>
