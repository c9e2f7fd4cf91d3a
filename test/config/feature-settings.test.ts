/** Everything about a setting follows from its entry, also if a feature declares it. */
import { describe, expect, expectTypeOf, test } from 'vitest'
import { settingSections } from '../../scripts/settings-table.ts'
import { debugConfigOf } from '../../src/agent/debug-config.ts'
import type { AgentConfig } from '../../src/config/config.ts'
import { networks, oneOf, secret } from '../../src/config/converters.ts'
import { featureSettings, settingsOf } from '../../src/config/feature-settings.ts'
import { agentFlagsOf, loadConfig, type Loaded } from '../../src/config/load.ts'
import { awaitingRestart, reloaded } from '../../src/config/reload.ts'
import type { Resolver } from '../../src/config/resolver.ts'
import { rule, setting } from '../../src/config/setting.ts'
import { schemaOf } from '../../src/config/settings.ts'
import { aclSettings } from '../../src/features/acl/settings.ts'
import { host } from './loading.ts'

const count = setting('shop.count', {
  kind: 'number',
  default: 3,
  min: 1,
  max: 9,
  flag: 'shop-count',
  value: 'COUNT',
  help: 'Number of shelves',
  example: '5',
  olderNames: ['shelves'],
  reloads: true,
  debug: 'Shelves.Count',
})

const shop = featureSettings({
  name: 'shop',
  title: 'Shop',
  fields: {
    count,
    spare: setting('shop.spare', {
      kind: 'number',
      default: (resolver: Resolver) => 2 * resolver.get(count),
      defaultMeans: 'twice shop.count',
      help: 'Number of spare shelves',
      example: '1',
    }),
    openMs: setting('shop.open', {
      kind: 'duration',
      default: '90s',
      min: '1s',
      help: 'Opening time',
      example: '"1h"',
      debug: 'Shelves.Open',
    }),
    order: setting('shop.order', {
      kind: 'text',
      default: 'name',
      help: 'Order of goods',
      example: '"price"',
      convert: oneOf(['name', 'price']),
    }),
    key: setting('shop.key', {
      kind: 'text',
      help: 'Key of the door',
      example: '"k"',
      convert: secret,
      debug: 'ShopKey',
    }),
    networks: setting('shop.networks', {
      kind: 'list',
      help: 'Networks of customers',
      example: '["10.0.0.0/8"]',
      only: 'servers',
      convert: networks,
    }),
    sorted: setting('dns_config.sorted', { kind: 'boolean', help: 'Sort answers', reloads: true }),
    goods: setting('xds.goods', { kind: 'list', help: 'Goods to keep', example: '["tea"]' }),
    signs: rule(
      {
        front: setting('shop.front', { kind: 'boolean', help: 'Show a sign in front', reloads: true }),
        back: setting('shop.back', { kind: 'boolean', help: 'Show a sign at the back' }),
      },
      ({ front, back }) => Number(front) + Number(back),
    ),
  },
})

const schema = schemaOf([aclSettings, shop])
const load = (text: string, ...flags: readonly string[]): Loaded =>
  loadConfig(['-data-dir=/data', '-bind=127.0.0.1', ...flags, '-hcl', text], host, schema)
const configOf = (text: string, ...flags: readonly string[]): AgentConfig =>
  load(text, ...flags).config ?? expect.unreachable()

test('a feature reads its defaults, with their types', () => {
  const values = settingsOf(configOf(''), shop)
  expect(values).toEqual({
    count: 3,
    spare: 6,
    openMs: 90_000,
    order: 'name',
    networks: [],
    sorted: false,
    goods: [],
    signs: 0,
  })
  expectTypeOf(values.openMs).toEqualTypeOf<number>()
  expectTypeOf(values.order).toEqualTypeOf<'name' | 'price'>()
  expectTypeOf(values.goods).toEqualTypeOf<readonly string[]>()
})

test('files, older names and flags set a value, and other defaults follow it', () => {
  for (const config of [
    configOf('shop { count = 4 }'),
    configOf('shelves = 4'),
    configOf('', '-shop-count=4'),
  ])
    expect(settingsOf(config, shop)).toMatchObject({ count: 4, spare: 8 })
})

test.each([
  ['shop { count = 10 }', 'shop.count cannot be 10. Must be between 1 and 9'],
  ['shop { open = "5ms" }', 'shop.open cannot be 5ms. Must be at least 1s'],
  ['shop { order = "size" }', 'shop.order: "size": expected name or price'],
  ['shop { networks = ["a"] }', 'shop.networks: invalid CIDR address: a'],
  ['shop { count = "a" }', '-hcl: shop.count = "a": expected a whole number such as 3'],
  ['shop { coun = 1 }', '-hcl: invalid config key shop.coun; did you mean shop.count?'],
])('%s is one error', (text, problem) => {
  expect(load(text).problems).toEqual([problem])
})

test('an entry can stand in a block of the core', () => {
  const config = configOf('dns_config { sorted = true node_ttl = "5s" }')
  expect([settingsOf(config, shop).sorted, config.dns.nodeTtl]).toEqual([true, 5])
})

test('in a block of Consul without effect, only the other keys cause the warning', () => {
  const { config, warnings } = load('xds { goods = ["tea"] update_max_per_second = 5 }')
  expect(config && settingsOf(config, shop).goods).toEqual(['tea'])
  expect(warnings).toEqual([
    'these settings have no effect in this version: xds.update_max_per_second in -hcl',
  ])
})

test('a client agent warns of a setting for servers', () => {
  const text = 'shop { networks = ["10.0.0.0/8"] }'
  expect(load(text).warnings).toEqual([
    'shop.networks is for servers and has no effect on a client agent; remove it',
  ])
  expect(load(text, '-server').warnings).toEqual([])
})

test('a reload takes the fields whose settings all reload', () => {
  const text = 'shop { count = 4 open = "1h" back = true } dns_config { sorted = true }'
  const values = settingsOf(reloaded(configOf(''), configOf(text)), shop)
  expect(values).toMatchObject({ count: 4, sorted: true, openMs: 90_000, signs: 0 })
  expect(awaitingRestart(load('').given, load(text).given)).toEqual(['shop.back', 'shop.open'])
})

test('a reload keeps the name that the certificate of a server must have', () => {
  const config = reloaded(configOf('', '-server'), configOf('datacenter = "dc2"', '-server'))
  expect([config.datacenter, config.tls.serverName]).toEqual(['dc1', 'server.dc1.consul'])
})

describe('an entry appears', () => {
  test('in DebugConfig, without its secret', () => {
    const json = JSON.stringify(debugConfigOf(configOf('shop { key = "s3cret" }'), 'id'))
    expect(json).not.toContain('s3cret')
    expect(JSON.parse(json)).toMatchObject({
      Shop: { count: 3 },
      Shelves: { Count: 3, Open: '1m30s' },
      ShopKey: 'hidden',
    })
  })

  test('in the help', () => {
    expect(agentFlagsOf(schema)['shop-count']).toMatchObject({
      value: 'COUNT',
      help: 'Number of shelves (default 3)',
    })
  })

  test('in the manual', () => {
    const sections = settingSections(schema)
    expect(sections.get('DNS')?.at(-1)).toMatchObject({
      key: 'dns_config.sorted',
      example: 'true',
      default: 'false',
    })
    expect(sections.get('Shop')?.slice(0, 2)).toMatchObject([
      { key: 'shop.count', example: '5', default: '3', meaning: 'Number of shelves; *reloads*' },
      { key: 'shop.spare', default: 'twice shop.count' },
    ])
  })
})

test('two entries cannot share a key, a flag or a field', () => {
  const declare = (name: string, key: string, flag: string) => () =>
    schemaOf([{ name, title: '', fields: { on: setting(key, { kind: 'boolean', flag, help: '' }) } }])
  expect(declare('a', 'server', 'a')).toThrow('the setting server is declared twice')
  expect(declare('a', 'a', 'server')).toThrow('the flag server is declared twice')
  expect(declare('dns', 'a', 'a')).toThrow('the field dns is declared twice')
})
