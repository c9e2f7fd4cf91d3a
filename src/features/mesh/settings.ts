/** The `connect` block. */
import { Secret } from '../../base/secret.ts'
import type { AgentConfig } from '../../config/config.ts'
import { featureSettings, settingsOf } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'
import { blocksOf } from '../../config/values.ts'

export const meshSettings = featureSettings({
  name: 'connect',
  title: 'Service mesh',
  fields: {
    enabled: setting('connect.enabled', {
      kind: 'boolean',
      default: true,
      help: 'Whether the service mesh is enabled. If not, the certificate and intention endpoints return an error',
      debug: 'ConnectEnabled',
    }),
    caProvider: setting('connect.ca_provider', {
      kind: 'text',
      default: 'consul',
      help: 'The CA provider that signs service certificates: `consul`, the built-in CA, or `vault`. Applies only to a new cluster',
      example: '"consul"',
      debug: 'ConnectCAProvider',
      // Consul has further providers, and its files must start.
      convert(provider, { warnings }, key): string {
        if (provider !== 'consul' && provider !== 'vault')
          warnings.push(
            `${key} = ${JSON.stringify(provider)} is not supported: this server will NOT create a CA, and ` +
              'services get NO certificates until there is one. To use the built-in CA, remove the setting',
          )
        return provider
      },
    }),
    /** JSON, in a `Secret` because it may contain a private key. */
    caConfig: setting('connect.ca_config', {
      kind: 'any',
      help: 'The initial CA configuration, such as `leaf_cert_ttl`. Change it later with `connect ca set-config`',
      example: '{ leaf_cert_ttl = "24h" }',
      convert(value, { problems }, key): Secret {
        const blocks = blocksOf(value ?? [])
        if (!blocks) problems.push(`${key}: expected a block, such as { leaf_cert_ttl = "24h" }`)
        return new Secret(JSON.stringify(Object.assign({}, ...(blocks ?? []))))
      },
    }),
    credentialDirs: setting('connect.ca_credential_dirs', {
      kind: 'list',
      default: ['/run/secrets/vault', '/var/run/secrets/vault', '/var/run/secrets/kubernetes.io'],
      help: 'Directories from which the Vault login may read credentials, in addition to the files named in `ca_config`',
      example: '["/etc/proconsul/vault"]',
    }),
  },
})

export const isMeshEnabled = (config: AgentConfig): boolean => settingsOf(config, meshSettings).enabled

/** The error for all endpoints that need the mesh. Clients match on its first words, which are Consul's. */
export const meshDisabled =
  'Connect must be enabled in order to use this endpoint; set connect.enabled = true'
