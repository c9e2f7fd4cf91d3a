import { oneAddress } from '../../config/addresses.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const defaultPort = 8303

export const peeringSettings = featureSettings({
  name: 'peering',
  title: 'Peering',
  fields: {
    isEnabled: setting('peering.enabled', {
      kind: 'boolean',
      default: true,
      help: 'If false, a server refuses tokens and `establish`, and neither listens for peers nor dials them. Imports stay',
      debug: 'PeeringEnabled',
      only: 'servers',
    }),
    host: setting('addresses.peering', {
      kind: 'text',
      defaultMeans: 'bind_addr',
      help: 'Address on which a server accepts peers',
      example: '"0.0.0.0"',
      only: 'servers',
      convert: oneAddress,
    }),
    port: setting('ports.peering', {
      kind: 'number',
      default: defaultPort,
      min: -1,
      max: 65_535,
      zeroIsDefault: true,
      help: 'Port on `addresses.peering` where a server accepts peers. It is open only while a peering needs it; -1 refuses tokens',
      example: '8503',
      only: 'servers',
    }),
  },
})
