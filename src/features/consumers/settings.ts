import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const consumerSettings = featureSettings({
  name: 'consumers',
  title: 'Consumers of services and keys',
  fields: {
    readersMax: setting('limits.consumers', {
      kind: 'number',
      default: 10_000,
      min: 0,
      max: 100_000,
      help: 'Maximum number of reader-service and reader-key pairs that this agent tracks; 0 disables tracking',
      example: '50000',
    }),
  },
})
