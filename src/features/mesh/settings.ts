/** The `connect` block. Release 0.3.0 accepted any value here, so an invalid value is only a warning. */
import { Secret } from '../../base/secret.ts'
import { parseFlag } from '../../base/syntax/parse-flag.ts'
import type { AgentConfig } from '../../config/config.ts'
import { featureSettings, settingsOf } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'
import { blocksOf } from '../../config/values.ts'

export const meshSettings = featureSettings({
  name: 'connect',
  title: 'Service mesh',
  fields: {
    enabled: setting('connect.enabled', {
      kind: 'any',
      default: true,
      help: 'Whether the service mesh is enabled: `true` or `false`. If not, the certificate and intention endpoints return an error',
      example: 'false',
      debug: 'ConnectEnabled',
      convert(value, { warnings }, key): boolean {
        const isOn = typeof value === 'object' ? undefined : parseFlag(String(value as string))
        if (isOn === undefined)
          warnings.push(
            `${key} = ${JSON.stringify(value)}: expected true or false; the service mesh stays enabled`,
          )
        return isOn ?? true
      },
    }),
    caProvider: setting('connect.ca_provider', {
      kind: 'any',
      default: 'consul',
      help: 'The CA provider that signs service certificates: `consul`, the built-in CA, or `vault`. Applies only to a new cluster',
      example: '"consul"',
      debug: 'ConnectCAProvider',
      convert(value, { warnings }, key): string {
        const provider = typeof value === 'string' ? value : JSON.stringify(value)
        if (provider !== 'consul' && provider !== 'vault')
          warnings.push(
            `${key} = ${JSON.stringify(value)} is not supported: this server will NOT create a CA, and ` +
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
      convert: (value): Secret =>
        new Secret(
          JSON.stringify(blocksOf(value ?? [])?.reduce((all, one) => ({ ...all, ...one }), {}) ?? value),
        ),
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
