/** Divides the requests for a service by weight. */
import { field } from '../../../../records/record.ts'
import { list, real, text, type TypeOf } from '../../../../records/types.ts'
import { block, head, omitted, pointer, scope, tail } from './fields.ts'
import { headerModifiers } from './shared.ts'

export const serviceSplit = block({
  /** In percent, with two decimals. Consul's msgpack has fewer digits than a number here. */
  weight: field<number>('Weight', { ...real, read: (value) => Math.round(real.read(value) * 100) / 100 }),
  service: omitted('Service', text),
  serviceSubset: omitted('ServiceSubset', text),
  ...scope,
  requestHeaders: pointer('RequestHeaders', headerModifiers),
  responseHeaders: pointer('ResponseHeaders', headerModifiers),
})
export type ServiceSplit = TypeOf<typeof serviceSplit>

export const serviceSplitter = block({
  ...head('service-splitter'),
  splits: field('Splits', list(serviceSplit), { empty: 'null' }),
  ...tail,
})
export type ServiceSplitter = TypeOf<typeof serviceSplitter>
