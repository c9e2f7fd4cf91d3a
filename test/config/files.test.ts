import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { client, folder, load, problemsOf, write } from './loading.ts'

describe('files', () => {
  test('apply in the order given, flags last; lists are appended, those of flags first; other values are replaced', () => {
    const first = write('first.json', {
      node_name: 'a',
      datacenter: 'a',
      retry_join: ['a'],
      ports: { http: 1 },
      log_level: 'warn',
    })
    const second = write('second.json', {
      node_name: 'b',
      datacenter: 'b',
      retry_join: ['b'],
      node_meta: { rack: '1' },
    })
    const { config } = load(`${client} -node=c -retry-join=c -config-file=${first} -config-file=${second}`)
    expect(config).toMatchObject({
      nodeName: 'c',
      datacenter: 'b',
      retryJoin: ['c', 'a', 'b'],
      ports: { http: 1, server: 8300 },
      logLevel: 'warn',
      nodeMeta: { rack: '1' },
    })
  })

  test('set the initial autopilot settings of the cluster', () => {
    const autopilot = { cleanup_dead_servers: false, server_stabilization_time: '1s', min_quorum: 3 }
    const file = write('autopilot.json', { autopilot: { ...autopilot, upgrade_version_tag: '' } })
    expect(load(`${client} -config-file=${file}`).config?.autopilot).toMatchObject({
      cleanupDeadServers: false,
      serverStabilizationMs: 1_000,
      minQuorum: 3,
    })
    expect(load(`${client} -raft-multiplier=5`).config?.autopilot.lastContactThresholdMs).toBe(200)
    expect(
      problemsOf(`${client} -config-file=${write('minus.json', { autopilot: { max_trailing_logs: -1 } })}`),
    ).toEqual(['autopilot.max_trailing_logs cannot be -1. Must be greater than or equal to zero'])
  })

  test('set the destinations of metrics', () => {
    const telemetry = { prometheus_retention_time: '1m', statsd_address: '10.0.0.9', dogstatsd_addr: 'dd:99' }
    const file = write('telemetry.json', { telemetry: { ...telemetry, circonus_api_url: 'x' } })
    const { config, warnings } = load(`${client} -config-file=${file}`)
    expect(config?.telemetry).toMatchObject({
      prometheus: true,
      statsd: { host: '10.0.0.9', port: 8125 },
      dogstatsd: { host: 'dd', port: 99 },
    })
    expect(warnings).toEqual([
      `these settings have no effect in this version: telemetry.circonus_api_url in ${file}`,
    ])
    const bad = write('bad-telemetry.json', { telemetry: { statsd_address: 'a:b' } })
    expect(problemsOf(`${client} -config-file=${bad}`)).toEqual([
      'telemetry.statsd_address: "a:b": expected HOST or HOST:PORT',
    ])
  })

  test('of a folder are read in alphabetical order, others are skipped with a warning', () => {
    const conf = join(folder, 'conf.d')
    mkdirSync(join(conf, 'below.json'), { recursive: true })
    writeFileSync(join(conf, 'b.json'), '{"node_name": "b"}')
    writeFileSync(join(conf, 'a.json'), '{"node_name": "a", "performance": {"raft_multiplier": 3}}')
    writeFileSync(join(conf, 'notes.txt'), 'not for us')
    const { config, warnings } = load(`${client} -config-dir ${conf}`)
    expect(config).toMatchObject({ nodeName: 'b', raftMultiplier: 3 })
    expect(warnings).toEqual([
      `skipping file ${conf}/notes.txt, extension must be .hcl or .json, or config format must be set`,
    ])
  })

  test('report all errors at once, with file, key and value', () => {
    const file = write('bad.json', {
      data_dirr: '/x',
      ports: { http: '8500', htttp: 1 },
      retry_interval: 5,
      retry_join: [1],
      nonsense: { deep: true },
    })
    const broken = write('broken.json', '{"server": true,}')
    const hcl = write('agent.hcl', 'server = yes')
    expect(problemsOf(`${client} -config-file=${file} -config-file=${broken} -config-file=${hcl}`)).toEqual([
      'bad.json: invalid config key data_dirr; did you mean data_dir?',
      'bad.json: ports.http = "8500": expected a whole number such as 3',
      'bad.json: invalid config key ports.htttp; did you mean ports.http?',
      'bad.json: retry_interval = 5: expected a duration such as 10s or 5m',
      'bad.json: retry_join = [1]: expected a list of strings',
      'bad.json: invalid config key nonsense',
      expect.stringMatching(/^failed to parse broken\.json: /),
      'failed to parse agent.hcl: At 1:10: expected a value; put strings in quotes',
    ])
  })

  test('with a path of Windows in JSON point at its string, and say how to write a backslash', () => {
    const broken = write('broken.json', String.raw`{"data_dir": "C:\\Consul\data"}`)
    expect(problemsOf(`${client} -config-file=${broken}`)).toEqual([
      String.raw`failed to parse broken.json: At 1:14: invalid escape character in JSON; a backslash itself is written \\`,
    ])
  })

  test('with a JSON syntax error do not reveal a secret next to it', () => {
    const broken = write('broken.json', '{"server": true,\n "encrypt": s3cret\n}')
    expect(problemsOf(`${client} -config-file=${broken}`)).toEqual([
      'failed to parse broken.json: At 2:13: invalid symbol in JSON',
    ])
  })

  test.each([
    ['a byte-order mark', Buffer.from('\uFEFFnode_name = "Z\u00fcrich"'), undefined],
    ['UTF-16', Buffer.from('\uFEFFnode_name = "a"', 'utf16le'), 'this is not UTF-8 text; save it as UTF-8'],
    [
      'UTF-16 without a mark',
      Buffer.from('node_name = "a"', 'utf16le'),
      'this is not UTF-8 text; save it as UTF-8',
    ],
    [
      'Latin-1',
      Buffer.from('node_name = "a"\nnode_meta { who = "B\u00fcro" }', 'latin1'),
      'At 2:21: this is not UTF-8 text; save it as UTF-8',
    ],
  ])('with %s are read correctly or rejected, never garbled', (_, bytes, problem) => {
    const file = join(folder, 'encoded.hcl')
    writeFileSync(file, bytes)
    const { config, problems } = load(`${client} -config-file=${file}`)
    expect(problems).toEqual(problem === undefined ? [] : [`failed to parse ${file}: ${problem}`])
    expect(config?.nodeName).toBe(problem === undefined ? 'Z\u00fcrich' : undefined)
  })

  test('that cannot be parsed are the only error: their settings are not reported as missing', () => {
    const file = write('list.json', '{"data_dir": "/data",}')
    expect(problemsOf(`-config-file=${file}`)).toEqual([
      'failed to parse list.json: At 1:22: property name expected in JSON',
    ])
    const deep = write('deep.json', `${'{"a":'.repeat(5_000)}1${'}'.repeat(5_000)}`)
    expect(problemsOf(`${client} -config-file=${deep}`)).toEqual([
      'failed to parse deep.json: this is nested more than 100 levels deep',
    ])
  })

  test('that do not exist are a problem', () => {
    expect(problemsOf(`${client} -config-file=${folder}/none.json`)).toEqual([
      'config: Open failed on none.json. open none.json: no such file or directory',
    ])
  })
})
