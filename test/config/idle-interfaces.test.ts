import { describe, expect, test } from 'vitest'
import { unusableIpv6 } from '../../src/system/idle-addresses.ts'
import type { Host } from '../../src/config/host.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'

const interfaces = {
  lo: { on: 'lo', ip: '127.0.0.1', bits: 8 },
  balancer: { on: 'lo', ip: '10.5.0.100', bits: 32, flags: ['up', 'loopback'] },
  eth0: { on: 'eth0', ip: '10.0.0.4', bits: 24 },
  'eth0:1': { on: 'eth0:1', ip: '10.7.0.9', bits: 16 },
  eth1: { on: 'eth1', ip: '10.9.0.4', bits: 8 },
  public: { on: 'ens3', ip: '8.8.4.4', bits: 24 },
  docker0: { on: 'docker0', ip: '172.17.0.1', bits: 16 },
  compose: { on: 'br-0123456789ab', ip: '172.18.0.1', bits: 16 },
}

/** A name in parentheses has no carrier. */
function hostWith(names: string): Host {
  const all = `lo ${names}`.trim().split(' ')
  const address = (name: string) => interfaces[name.replaceAll(/[()]/g, '') as keyof typeof interfaces]
  return {
    name: 'web-1',
    defaultRoute: all.includes('public') ? 'ens3' : undefined,
    addresses: all.filter((name) => !name.startsWith('(')).map(address),
    idleAddresses: all.filter((name) => name.startsWith('(')).map(address),
  }
}

const load = (names: string, settings: object) =>
  loadConfig(['-data-dir=/data', `-hcl=${JSON.stringify(settings)}`], hostWith(names), schema)

const docker = '{{ GetInterfaceIP "docker0" }}'
const ofEth0 = 'GetAllInterfaces | include "name" "^eth0$"'
const labelled = `{{ ${ofEth0} | include "network" "10.7.0.0/16" | attr "address" }}`
const byNetwork = '{{ GetAllInterfaces | include "network" "172.16.0.0/12" | attr "address" }}'
const joined = '{{ GetPrivateInterfaces | include "type" "IPv4" | join "address" " " }}'
const bridges = '{{ GetAllInterfaces | include "name" "docker|br-" | join "address" " " }}'

describe('client_addr', () => {
  test.each([
    ['eth0 docker0', `127.0.0.1 ${docker}`, '127.0.0.1 172.17.0.1'],
    ['eth0 (docker0)', `127.0.0.1 ${docker}`, '127.0.0.1 172.17.0.1'],
    ['eth0 (docker0)', docker, '172.17.0.1'],
    ['eth0 (docker0)', byNetwork, '172.17.0.1'],
    ['eth0 (docker0)', `{{ $ip := GetInterfaceIP "docker0" }}127.0.0.1 {{ $ip }}`, '127.0.0.1 172.17.0.1'],
    ['eth0 (docker0)', `{{ if true }}127.0.0.1 ${docker}{{ end }}`, '127.0.0.1 172.17.0.1'],
    [
      'eth0 (docker0)',
      '{{ index (GetAllInterfaces | include "name" "docker") 0 | attr "address" }}',
      '172.17.0.1',
    ],
    [
      'eth0 (docker0)',
      '::1 {{ range GetAllInterfaces }}{{ if eq .Name "docker0" }}{{ attr "address" . }}{{ end }}{{ end }}',
      '::1 172.17.0.1',
    ],
    ['public (docker0)', '127.0.0.1 {{ GetPrivateIP }}', '127.0.0.1 172.17.0.1'],
    ['(eth0) (docker0)', '{{ GetPrivateIP }}', '10.0.0.4'],
    ['(docker0)', byNetwork, '172.17.0.1'],
    // An address with a label also belongs to its interface.
    ['eth0 eth0:1', labelled, '10.7.0.9'],
    ['(eth0) (eth0:1)', labelled, '10.7.0.9'],
    ['eth0:1', '::1 {{ GetInterfaceIP "eth0" }}', '::1 10.7.0.9'],
    ['eth0 eth0:1', '{{ GetInterfaceIP "eth0:1" }}', '10.7.0.9'],
    ['eth0 eth0:1', `{{ ${ofEth0} | join "address" " " }}`, '10.0.0.4'],
    // A list is the same with and without containers.
    ['eth0 docker0', '{{ GetPrivateIPs }}', '172.17.0.1 10.0.0.4'],
    ['eth0 (docker0)', '{{ GetPrivateIPs }}', '172.17.0.1 10.0.0.4'],
    ['eth0 docker0 (compose)', `127.0.0.1 ${joined}`, '127.0.0.1 172.17.0.1 172.18.0.1 10.0.0.4'],
    ['(eth0) (docker0)', joined, '172.17.0.1 10.0.0.4'],
    [
      'eth0 (docker0)',
      '{{ range GetPrivateInterfaces }}{{ attr "address" . }} {{ end }}',
      '172.17.0.1 10.0.0.4',
    ],
    ['eth0 (eth1) (docker0)', `{{ GetPrivateIP }} ${bridges}`, '10.0.0.4 172.17.0.1'],
    // An idle interface displaces nothing, also beside a part that selects nothing else.
    ['eth0 (eth1)', '{{ GetPrivateIP }}', '10.0.0.4'],
    ['eth0 (eth1) (docker0)', `{{ GetPrivateIP }} ${docker}`, '10.0.0.4 172.17.0.1'],
    ['eth0 (eth1)', '{{ with GetInterfaceIP "eth1" }}{{ . }}{{ else }}::1{{ end }}', '::1'],
    [
      'eth0',
      '{{ $a := "" }}{{ range . }}{{ $a = attr "address" . }}{{ end }}{{/* last */}}{{ $a }}',
      '10.0.0.4',
    ],
  ])('on a host with %s, %s listens on %s', (names, template, listeners) => {
    const { config, warnings } = load(names, { bind_addr: '10.0.0.4', client_addr: template })
    expect(config?.clientHosts.join(' ')).toBe(listeners)
    expect(warnings.filter((warning) => warning.includes('selects no address'))).toEqual([])
  })
})

test.each([
  ['(docker0)', '127.0.0.1 {{ GetPrivateIP }}', '127.0.0.1', '{{ GetPrivateIP }}'],
  ['eth0 (eth1)', '{{ GetInterfaceIP "eth1" }}{{ GetInterfaceIP "eth0" }}', '10.0.0.4', '"eth1"'],
  ['(eth0) (eth1)', '::1 {{ GetInterfaceIP "eth0" }}{{ GetInterfaceIP "eth1" }}', '::1 10.0.0.4', '"eth1"'],
])(
  'on a host with %s, client_addr %s listens only on %s, with a warning',
  (names, template, listeners, part) => {
    const { config, warnings } = load(names, { bind_addr: '10.0.0.4', client_addr: template })
    expect(config?.clientHosts.join(' ')).toBe(listeners)
    expect(warnings.filter((warning) => warning.includes('selects no address'))).toEqual([
      expect.stringContaining(part),
    ])
  },
)

test('several bridges without another address are named as the cause', () => {
  expect(load('docker0 compose', {}).problems).toEqual([
    expect.stringMatching(
      /^Multiple private IPv4 .* only those of container bridges.* when the network is up/,
    ),
  ])
})

describe.each(['bind_addr', 'advertise_addr'])('%s', (key) => {
  test.each([
    ['(eth0)', '{{ GetInterfaceIP "eth0" }}', '10.0.0.4'],
    ['(eth0) (docker0)', '{{ GetPrivateIP }}', '10.0.0.4'],
    ['eth0 (eth1)', '{{ GetPrivateIP }}', '10.0.0.4'],
    ['eth0 (eth1)', '{{ GetInterfaceIP "eth1" }}{{ GetInterfaceIP "eth0" }}', '10.0.0.4'],
    ['eth0 (docker0)', docker, '172.17.0.1'],
    [
      '(docker0) (compose)',
      '{{ GetPrivateInterfaces | include "name" "^br-" | attr "address" }}',
      '172.18.0.1',
    ],
    ['public docker0', '{{ GetPrivateIP }}', '172.17.0.1'],
  ])('on a host with %s, %s advertises %s', (names, template, address) => {
    expect(load(names, { [key]: template }).config?.advertiseHost).toBe(address)
  })

  test.each([
    ['(docker0)', '{{ GetPrivateIP }}', 'docker0'],
    ['(docker0)', byNetwork, 'docker0'],
    ['(docker0)', '{{ GetInterfaceIP ".*" }}', 'docker0'],
    [
      '(docker0) (compose)',
      '{{ GetPrivateInterfaces | exclude "name" "docker0" | attr "address" }}',
      'br-0123456789ab',
    ],
  ])('on a host with %s, %s does not fall back to %s', (names, template, bridge) => {
    expect(load(names, { [key]: template }).problems).toEqual([
      `${key}: ${template} matches no address on this host, except that of the container bridge ${bridge}; ` +
        'start the agent when the network is up, or name the bridge',
    ])
  })
})

test.each([
  ['client_addr', { client_addr: `127.0.0.1 ${docker}` }],
  ['addresses.dns', { addresses: { dns: `127.0.0.1 ${docker}` } }],
  ['addresses.grpc', { addresses: { grpc: `127.0.0.1 ${docker}` }, ports: { grpc: 8502 } }],
  ['bind_addr', { bind_addr: `${docker}{{ GetPrivateIP }}` }],
  ['retry_join', { retry_join: [docker] }],
  ['recursors', { recursors: [docker] }],
  ['client_addr', { client_addr: `{{ if true }}127.0.0.1 ${docker}{{ end }}` }],
])('a part of %s that still selects nothing is named in a warning', (key, settings) => {
  const { config, warnings } = load('eth0 (eth1)', settings)
  expect(config).toBeDefined()
  expect(warnings.filter((warning) => warning.includes('selects no address'))).toEqual([
    `${key}: ${docker} selects no address on this host and is ignored; correct it, or restart the agent when that address exists`,
  ])
})

test('an empty block is named by its head', () => {
  const { warnings } = load('eth0', { client_addr: '::1 {{with GetInterfaceIP "wg0"}}{{.}}{{end}}' })
  expect(warnings).toEqual([expect.stringContaining('{{ with GetInterfaceIP "wg0" }}…{{ end }} selects no')])
})

test('an unplugged interface does not make the automatic choice ambiguous', () => {
  expect(load('eth0 (eth1)', {}).config?.advertiseHost).toBe('10.0.0.4')
})

test("a load balancer's address on lo is not the host's own", () => {
  expect(load('balancer eth0', {}).config?.advertiseHost).toBe('10.0.0.4')
  expect(load('balancer public', {}).problems).toEqual([
    expect.stringMatching(
      /^No private IPv4 address found.* -bind=8\.8\.4\.4\. This host has 8\.8\.4\.4 \(ens3\)$/,
    ),
  ])
  expect(load('balancer', {}).config?.advertiseHost).toBe('127.0.0.1')
  expect(load('balancer eth0', { bind_addr: '10.5.0.100' }).config?.advertiseHost).toBe('10.5.0.100')
})

test('tentative and link-local IPv6 addresses are unusable', () => {
  const table = [
    'fd000000000000000000000000000001 02 40 00 82  docker0',
    'fd000000000000000000000000000002 02 40 00 c0  docker0',
    'fe800000000000000000000000000001 02 40 20 80  docker0',
    '',
  ]
  expect([...unusableIpv6(table.join('\n'))]).toEqual(['fd00::2', 'fe80::1'])
})
