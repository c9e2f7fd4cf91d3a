/** The services outside the mesh for which a gateway stands in. */
import { field } from '../../../../records/record.ts'
import { flag, list, text, type TypeOf } from '../../../../records/types.ts'
import { block, head, omitted, tail } from './fields.ts'

const linkedService = block({
  name: omitted('Name', text),
  caFile: omitted('CAFile', text),
  certFile: omitted('CertFile', text),
  keyFile: omitted('KeyFile', text),
  sni: omitted('SNI', text),
  disableAutoHostRewrite: omitted('DisableAutoHostRewrite', flag),
})
export type LinkedService = TypeOf<typeof linkedService>

export const terminatingGateway = block({
  ...head('terminating-gateway'),
  services: field('Services', list(linkedService), { empty: 'null' }),
  ...tail,
})
export type TerminatingGateway = TypeOf<typeof terminatingGateway>
