/** The services outside the mesh that a terminating gateway represents. */
import { field } from '../../../../records/record.ts'
import { flag, list, text, type TypeOf } from '../../../../records/types.ts'
import { entryRecord, kindAndName, metaAndIndexes, omitEmpty } from './fields.ts'

const linkedService = entryRecord({
  name: omitEmpty('Name', text),
  caFile: omitEmpty('CAFile', text),
  certFile: omitEmpty('CertFile', text),
  keyFile: omitEmpty('KeyFile', text),
  sni: omitEmpty('SNI', text),
  disableAutoHostRewrite: omitEmpty('DisableAutoHostRewrite', flag),
})
export type LinkedService = TypeOf<typeof linkedService>

export const terminatingGateway = entryRecord({
  ...kindAndName('terminating-gateway'),
  services: field('Services', list(linkedService), { empty: 'null' }),
  ...metaAndIndexes,
})
export type TerminatingGateway = TypeOf<typeof terminatingGateway>
