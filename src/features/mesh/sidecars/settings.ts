import { portRangeOf } from '../../../config/converters.ts'
import { featureSettings } from '../../../config/feature-settings.ts'
import { rule, setting } from '../../../config/setting.ts'

export const sidecarSettings = featureSettings({
  name: 'sidecars',
  title: 'Sidecars',
  fields: {
    /** The port range for the checks that proxies expose. If undefined, no checks are exposed. */
    exposePorts: rule(
      {
        min: setting('ports.expose_min_port', {
          kind: 'number',
          default: 21_500,
          max: 65_535,
          help: "First port at which a proxy exposes its service's checks; 0 disables this",
          example: '21300',
        }),
        max: setting('ports.expose_max_port', {
          kind: 'number',
          default: 21_755,
          max: 65_535,
          help: "Last port at which a proxy exposes its service's checks",
          example: '31755',
        }),
      },
      (ends, resolver) => portRangeOf('ports.expose', ends, resolver),
      { debug: (range) => ({ ExposeMinPort: range?.min ?? 0, ExposeMaxPort: range?.max ?? 0 }) },
    ),
  },
})
