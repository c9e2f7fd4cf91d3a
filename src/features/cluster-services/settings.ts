import { networks } from '../../config/converters.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import { rule, setting } from '../../config/setting.ts'

const enabled = setting('cluster_services.enabled', {
  kind: 'boolean',
  help: 'Servers own the services that other hosts register with them, and run the health checks for those services and for external nodes',
  example: 'true, allowed_cidrs = ["10.1.0.0/16"]',
})

const allowedCidrs = setting('cluster_services.allowed_cidrs', {
  kind: 'list',
  help: 'The networks that hosts without an agent are in; servers probe only these addresses for them',
  example: '["10.1.0.0/16"]',
  convert: networks,
})

export const defaultMarker: Readonly<Record<string, string>> = { 'external-node': 'true' }

export const clusterServicesSettings = featureSettings({
  name: 'clusterServices',
  title: 'Hosts without an agent',
  fields: {
    /** The allowed networks. Empty while the feature is disabled. */
    networks: rule({ enabled, allowedCidrs }, (values, { problems }): readonly string[] => {
      if (values.enabled && values.allowedCidrs.length === 0)
        problems.push(
          `${enabled.key} needs ${allowedCidrs.key}: list the networks of your hosts, such as ["10.1.0.0/16"]`,
        )
      return values.enabled ? values.allowedCidrs : []
    }),
    externalNodeMeta: setting('cluster_services.external_node_meta', {
      kind: 'pairs',
      help: 'The metadata that marks an external node, instead of `external-node=true`, as in consul-esm',
      example: '{ monitored = "yes" }',
      convert: (pairs) => (Object.keys(pairs).length > 0 ? pairs : defaultMarker),
    }),
  },
})
