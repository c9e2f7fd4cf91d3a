import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

const mebibyte = 1_048_576

export const historySettings = featureSettings({
  name: 'healthHistory',
  title: 'History of health',
  fields: {
    bytesMax: setting('limits.health_history_size', {
      kind: 'number',
      default: 16 * mebibyte,
      min: 0,
      max: 128 * mebibyte,
      help: 'Memory for health history, in bytes; 0 disables history',
      example: '67108864',
    }),
  },
})
