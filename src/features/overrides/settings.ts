import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const overrideSettings = featureSettings({
  name: 'overrides',
  title: 'Overrides',
  fields: {
    retentionMs: setting('overrides.retention', {
      kind: 'duration',
      default: '72h',
      help: "How long an override is retained after its instance has left the catalog; the leader's value applies",
      example: '"168h"',
    }),
  },
})
