/** Defaults for all proxies. The only name is `global`. */
import {
  accessLogs,
  envoyExtension,
  expose,
  meshGateway,
  transparentProxy,
} from '../../../../records/proxy.ts'
import { field } from '../../../../records/record.ts'
import { anything, list, text, type TypeOf } from '../../../../records/types.ts'
import { block, foreign, foreignObject, head, omitted, tail } from './fields.ts'

export const proxyDefaults = block({
  ...head('proxy-defaults'),
  config: field('Config', anything, { empty: 'null' }),
  mode: omitted('Mode', text),
  transparentProxy: field('TransparentProxy', transparentProxy),
  mutualTlsMode: omitted('MutualTLSMode', text),
  meshGateway: field('MeshGateway', meshGateway),
  expose: field('Expose', expose),
  accessLogs: field('AccessLogs', accessLogs),
  envoyExtensions: foreign('EnvoyExtensions', list(envoyExtension)),
  failoverPolicy: foreignObject('FailoverPolicy'),
  prioritizeByLocality: foreignObject('PrioritizeByLocality'),
  ...tail,
})
export type ProxyDefaults = TypeOf<typeof proxyDefaults>
