/** Divides the requests for a service by weight. */
import { field } from '../../../../records/record.ts'
import { list, real, text, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty, optionalObject, scope } from './fields.ts'
import { headerModifiers } from './shared.ts'

export const serviceSplit = entryRecord({
  /** In percent, rounded to two decimals, because Consul's msgpack has less precision than a JavaScript number. */
  weight: field<number>('Weight', { ...real, read: (value) => Math.round(real.read(value) * 100) / 100 }),
  service: omitEmpty('Service', text),
  serviceSubset: omitEmpty('ServiceSubset', text),
  ...scope,
  requestHeaders: optionalObject('RequestHeaders', headerModifiers),
  responseHeaders: optionalObject('ResponseHeaders', headerModifiers),
})

export const serviceSplitter = entryRecord({
  ...kindAndName('service-splitter'),
  splits: field('Splits', list(serviceSplit), { empty: 'null' }),
  ...metaAndIndexes,
})
export type ServiceSplitter = TypeOf<typeof serviceSplitter>
