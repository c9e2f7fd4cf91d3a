/** Each notation of an address, in each setting that takes one. */
import { describe, expect, test } from 'vitest'
import { parseAddress } from '../../src/base/address.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'

const whole = '2001:db8:1:2:3:4:5:6'

const load = (settings: object) =>
  loadConfig(['-data-dir=/data', `-hcl=${JSON.stringify(settings)}`], { name: 'n1', addresses: [] }, schema)

describe.each([
  [whole, whole],
  [`[${whole}]`, whole],
  ['2001:0DB8:0:0:0:0:0:0006', '2001:db8::6'],
  ['[fd00::4]', 'fd00::4'],
  ['::ffff:10.42.0.60', '10.42.0.60'],
  ['[::ffff:a2a:3c]', '10.42.0.60'],
])('%s means %s', (text, host) => {
  test('in a command, with or without a port', () => {
    expect(parseAddress(text, 8301)).toEqual({ host, port: 8301 })
    expect(parseAddress(`[${text.replaceAll(/[[\]]/g, '')}]:9`, 8301)).toEqual({ host, port: 9 })
  })

  test('in the addresses of the agent', () => {
    const { config } = load({ bind_addr: text, client_addr: text, server: true, advertise_addr_wan: text })
    expect(config).toMatchObject({
      bindHost: host,
      advertiseHost: host,
      advertiseWanHost: host,
      clientHosts: [host],
      dns: { hosts: [host] },
    })
  })

  test('in the addresses of others', () => {
    const { config, problems } = load({
      retry_join: [text],
      recursors: [text],
      auto_encrypt: { ip_san: [text] },
      docker: { host_address: text },
      telemetry: { statsd_address: text },
    })
    expect(problems).toEqual([])
    expect(config?.dns.recursors).toEqual([{ host, port: 53 }])
  })
})

test('a zone is kept', () => {
  expect(parseAddress('FE80::1%eth0', 53)).toEqual({ host: 'fe80::1%eth0', port: 53 })
  expect(parseAddress('[fe80::1%eth0]:9', 53)).toEqual({ host: 'fe80::1%eth0', port: 9 })
})

test.each(['1:2:3:4:5:6:7', `${whole}:8301`, 'web::8301', '[::1]:65536', '[::1'])('%s is refused', (text) => {
  expect(load({ retry_join: [text] }).problems).toEqual([`retry_join: "${text}": expected HOST or HOST:PORT`])
})
