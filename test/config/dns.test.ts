import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-dns-config-'))
afterAll(() => rmSync(folder, { recursive: true }))

const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

function load(settings: object, ...flags: readonly string[]) {
  const file = join(folder, 'settings.json')
  writeFileSync(file, JSON.stringify(settings))
  return loadConfig(['-data-dir=/data', `-config-file=${file}`, ...flags], host, schema)
}

test('every setting of Consul for DNS has its effect', () => {
  const dns_config = {
    node_ttl: '10s',
    service_ttl: { web: '1m', '*': '1500ms' },
    soa: { refresh: 1, retry: 2, expire: 3, min_ttl: 4 },
    only_passing: true,
    a_record_limit: 5,
    udp_answer_limit: 6,
    enable_truncate: true,
    disable_compression: true,
    enable_additional_node_meta_txt: false,
    allow_stale: false,
    max_stale: '1h',
    recursor_strategy: 'random',
    recursor_timeout: '300ms',
    use_cache: true,
  }
  const { config, warnings, problems } = load(
    { dns_config, addresses: { dns: '10.0.0.4 ::1' } },
    '-domain=Corp.Example.',
    '-alt-domain=.old',
    '-dns-port=53',
    '-recursor=9.9.9.9',
    '-recursor=[::2]:54',
  )
  expect({ warnings, problems }).toEqual({ warnings: [], problems: [] })
  expect(config?.dns).toEqual({
    port: 53,
    hosts: ['10.0.0.4', '::1'],
    domain: 'corp.example',
    altDomain: 'old',
    nodeTtl: 10,
    serviceTtl: { web: 60, '*': 1 },
    soa: { refresh: 1, retry: 2, expire: 3, minTtl: 4 },
    onlyPassing: true,
    aRecordLimit: 5,
    udpAnswerLimit: 6,
    enableTruncate: true,
    disableCompression: true,
    additionalMeta: false,
    allowStale: false,
    maxStaleMs: 3_600_000,
    translateWanAddrs: false,
    recursors: [
      { host: '9.9.9.9', port: 53 },
      { host: '::2', port: 54 },
    ],
    recursorStrategy: 'random',
    recursorTimeoutMs: 300,
  })
})

test.each([-1, 0])('port %i switches DNS off', (port) => {
  expect(load({ ports: { dns: port } })).toMatchObject({ config: { dns: { port: undefined } }, problems: [] })
})

test('clients without EDNS receive at most 8 records, as in Consul', () => {
  expect(load({ dns_config: { udp_answer_limit: 20 } }).config?.dns.udpAnswerLimit).toBe(8)
})

test('an agent never uses itself as a recursor', () => {
  const { config, warnings } = load({ recursors: ['127.0.0.1:8600', '127.0.0.1'] })
  expect(config?.dns.recursors).toEqual([{ host: '127.0.0.1', port: 53 }])
  expect(warnings).toEqual(['recursors: 127.0.0.1:8600 is this agent itself; ignored'])
})

describe('an invalid setting prevents the start of the agent:', () => {
  test.each([
    [
      { dns_config: { udp_answer_limit: -1 } },
      'udp_answer_limit cannot be -1. Must be greater than or equal',
    ],
    [{ dns_config: { service_ttl: { web: 'soon' } } }, 'service_ttl: web = "soon": expected a duration'],
    [
      { dns_config: { recursor_strategy: 'best' } },
      'recursor_strategy: "best": expected sequential or random',
    ],
    [{ recursors: ['dns.example'] }, 'recursors: "dns.example": expected the IP or IP:PORT'],
    [{ domain: 'a b' }, 'domain: "a b" is not a valid domain'],
    [{ ports: { dns: 70_000 } }, 'ports.dns cannot be 70000'],
    [{ ports: { dns: 8500 } }, 'address 127.0.0.1:8500 already configured for DNS'],
  ])('%j', (settings, problem) => {
    expect(load(settings).problems).toEqual([expect.stringContaining(problem)])
  })
})
