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
import { block, foreign, head, omitted, pointer, tail } from './fields.ts'
import { failoverPolicy, prioritizeByLocality } from './shared.ts'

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
  failoverPolicy: pointer('FailoverPolicy', failoverPolicy),
  prioritizeByLocality: pointer('PrioritizeByLocality', prioritizeByLocality),
  ...tail,
})
export type ProxyDefaults = TypeOf<typeof proxyDefaults>
