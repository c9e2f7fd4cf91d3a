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
      help: 'Pairs of a reader and a service or key that this agent remembers; 0 records none',
      example: '50000',
    }),
  },
})
