import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const cacheSettings = featureSettings({
  name: 'cache',
  title: 'Client agent cache',
  fields: {
    services: setting('cache.services', {
      kind: 'list',
      help: 'Services to load into the cache before they are first requested; a name may end in `*`',
      example: '["db", "payments-*"]',
      reloads: true,
      only: 'clients',
      convert(patterns, resolver, key) {
        for (const pattern of patterns.filter((each) => each === '' || each.slice(0, -1).includes('*'))) {
          resolver.problems.push(
            `${key}: expected a name, or a prefix followed by *, got ${JSON.stringify(pattern)}`,
          )
        }
        return patterns
      },
    }),
    bytesMax: setting('cache.max_bytes', {
      kind: 'number',
      default: 64 * 1_048_576,
      min: 0,
      help: 'Size of the records in the cache, as JSON; 0 turns the cache off',
      example: '268435456',
      reloads: true,
      only: 'clients',
    }),
  },
})
