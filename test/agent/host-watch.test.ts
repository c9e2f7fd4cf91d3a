import { expect, test } from 'vitest'
import { HostWatch } from '../../src/agent/telemetry/host-watch.ts'
import type { Host } from '../../src/config/host.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { ManualClock } from '../support/manual-clock.ts'

const lo = { on: 'lo', ip: '127.0.0.1', bits: 8 }
const eth0 = { on: 'eth0', ip: '10.0.0.4', bits: 24 }
const eth1 = { on: 'eth1', ip: '192.168.0.4', bits: 16 }
const docker0 = { on: 'docker0', ip: '172.17.0.1', bits: 16 }
const leased = { ...eth0, ip: '10.0.0.99' }
const ready: Host = { name: 'web-1', addresses: [lo, eth0], defaultRoute: 'eth0' }

function watch(settings: object, atStart: Partial<Host>) {
  let read = (): Host => ({ ...ready, ...atStart })
  const { config } = loadConfig(['-data-dir=/data', `-hcl=${JSON.stringify(settings)}`], read(), schema)
  const clock = new ManualClock()
  const watcher = new HostWatch(config!, () => read(), clock)
  expect(watcher.conditions()).toEqual([])
  return (host: Partial<Host> | Error) => {
    read = () => {
      if (host instanceof Error) throw host
      return { ...ready, ...host }
    }
    clock.advance(10_000)
    return watcher.conditions().map(({ code, message }) => `${code}: ${message}`)
  }
}

const onBridge = { client_addr: '127.0.0.1 {{ GetInterfaceIP "docker0" }}' }
const privateIp = { bind_addr: '{{ GetPrivateIP }}' }
const routeless = { addresses: [lo, eth0, eth1], defaultRoute: undefined }

test.each<[string, object, Partial<Host>, Partial<Host>, RegExp]>([
  ['a new lease', {}, {}, { addresses: [lo, leased] }, /^address-lost: .* address 10.0.0.4, /],
  [
    'a new lease behind NAT',
    { bind_addr: '10.0.0.4', advertise_addr: '8.8.4.4' },
    {},
    { addresses: [lo, leased] },
    /^address-lost: .* address 10.0.0.4, /,
  ],
  [
    'the loss of an IPv6 address, however it is written',
    { bind_addr: 'FD00:0::4' },
    { addresses: [lo, { on: 'eth0', ip: 'fd00::4' }] },
    {},
    /^address-lost: .* address fd00::4, /,
  ],
  [
    'the loss of the WAN address',
    { server: true, bind_addr: '10.0.0.4', advertise_addr_wan: '192.168.0.4' },
    { addresses: [lo, eth0, eth1] },
    {},
    /^address-lost: .* address 192.168.0.4, /,
  ],
  [
    'an address that a listener would have taken instead of an idle bridge',
    { bind_addr: '127.0.0.1', client_addr: '{{ GetPrivateIP }}' },
    { addresses: [lo], idleAddresses: [docker0] },
    { idleAddresses: [docker0] },
    /^host-changed: client_addr now also selects 10.0.0.4/,
  ],
  ['the real name', {}, { name: 'localhost' }, {}, /^host-changed: .* now "web-1", .* still "localhost"/],
  ['a first address', {}, { addresses: [lo] }, {}, /^host-changed: .* still advertises 127.0.0.1/],
  [
    'a first address beside containers',
    {},
    { addresses: [lo, docker0] },
    { addresses: [lo, docker0, eth0] },
    /still advertises 172.17.0.1/,
  ],
  [
    'a late bridge',
    onBridge,
    {},
    { idleAddresses: [docker0] },
    /^host-changed: client_addr now also selects 172.17.0.1/,
  ],
  [
    'a late bridge in a list',
    { client_addr: '{{ GetPrivateIPs }}' },
    {},
    { idleAddresses: [docker0] },
    /^host-changed: client_addr now also selects 172.17.0.1/,
  ],
  [
    'a late default route',
    privateIp,
    routeless,
    { addresses: routeless.addresses },
    /^host-changed: bind_addr now selects 10.0.0.4, but this agent still uses 192.168.0.4/,
  ],
])('%s raises a condition, until the host is as it was', (_, settings, atStart, later, condition) => {
  const becomes = watch(settings, atStart)
  expect(becomes(later)).toEqual([expect.stringMatching(condition)])
  expect(becomes(new Error('EMFILE'))).toEqual([expect.stringMatching(condition)])
  expect(becomes(atStart)).toEqual([])
})

test.each<[string, object, Partial<Host>, Partial<Host>]>([
  ['a lost carrier', {}, {}, { addresses: [lo], idleAddresses: [eth0] }],
  ['a further address', {}, {}, { addresses: [lo, eth0, eth1, docker0] }],
  ['an advertised address behind NAT', { advertise_addr: '8.8.4.4' }, {}, { addresses: [lo, leased] }],
  ['an agent on loopback', { bind_addr: '127.0.0.2' }, {}, { addresses: [] }],
  ['a new host name beside node_name', { node_name: 'web-1' }, {}, { name: 'other' }],
  ['a bridge that stays missing', onBridge, {}, { addresses: [lo, eth0, eth1] }],
  [
    'a late default route that changes no choice',
    privateIp,
    routeless,
    { ...routeless, defaultRoute: 'eth1' },
  ],
  ['a VPN that takes the default route', privateIp, {}, { ...routeless, defaultRoute: 'eth1' }],
  ['a laptop that starts a container', {}, { addresses: [lo] }, { addresses: [lo, docker0] }],
])('%s raises none', (_, settings, atStart, later) => {
  expect(watch(settings, atStart)(later)).toEqual([])
})

test('an advertised address that arrives after the start is watched from then on', () => {
  const becomes = watch({ advertise_addr: '10.0.0.4' }, { addresses: [lo] })
  expect(becomes({})).toEqual([])
  expect(becomes({ addresses: [lo, leased] })).toEqual([expect.stringMatching(/^address-lost/)])
})
