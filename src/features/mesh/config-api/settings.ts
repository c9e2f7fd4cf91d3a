/** Consul's files may have bootstrap entries that we do not support, so an unusable one is only a warning. */
import { featureSettings } from '../../../config/feature-settings.ts'
import { setting } from '../../../config/setting.ts'

export const entrySettings = featureSettings({
  name: 'configEntries',
  title: 'Configuration entries',
  fields: {
    bootstrap: setting('config_entries.bootstrap', {
      kind: 'items',
      only: 'servers',
      help: 'Config entries that each new leader of the primary datacenter creates if they are missing',
      convert: (value): readonly unknown[] => [value ?? []].flat(),
      example: '[{ kind = "proxy-defaults", name = "global", config { protocol = "http" } }]',
    }),
  },
})
