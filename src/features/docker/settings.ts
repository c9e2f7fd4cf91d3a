import { isAnyAddress } from '../../base/address.ts'
import { parseIp, plainHost } from '../../base/ip.ts'
import { secret } from '../../config/converters.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import { setting } from '../../config/setting.ts'

export const dockerSettings = featureSettings({
  name: 'docker',
  title: 'Services from containers',
  fields: {
    register: setting('docker.register', {
      kind: 'boolean',
      help: 'Register the containers of this host that have a label or variable `SERVICE_NAME`',
    }),
    hostAddress: setting('docker.host_address', {
      kind: 'text',
      defaultMeans: "the agent's advertise address",
      help: 'The IP address at which callers reach published ports and the host network',
      example: '"10.0.0.4"',
      reloads: true,
      convert(text, { problems }, key) {
        const ip = text && plainHost(text)
        if (ip && (!parseIp(ip) || isAnyAddress(ip)))
          problems.push(`${key}: "${text}": expected an IP address of the host, such as 10.0.0.4`)
        return ip || undefined
      },
    }),
    network: setting('docker.network', {
      kind: 'text',
      help: 'Containers on this Docker network register their address there, even if they publish ports',
      example: '"shop_default"',
      reloads: true,
    }),
    token: setting('docker.token', {
      kind: 'text',
      defaultMeans: 'acl.tokens.config_file_service_registration',
      help: 'Token used to register container services',
      example: '"3b1f0c52-7d0e-4c57-9a41-6f2d8e5b7c90"',
      reloads: true,
      convert: secret,
    }),
  },
})
