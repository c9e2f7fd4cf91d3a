import { expect, test } from 'vitest'
import type { AgentConfig } from '../../src/config/config.ts'
import { describeHttp, describeHttps, recommendationsFor } from '../../src/config/exposure.ts'
import { client, load, write } from './loading.ts'

const pair = { ca_file: '/ca.pem', cert_file: '/a.pem', key_file: '/a-key.pem' }
const acl = { enabled: true, default_policy: 'deny' }

const linesFor = (content: object): string => `${client} -config-file=${write('exposed.json', content)}`
const warningsFor = (content: object): readonly string[] => {
  const { warnings, problems } = load(linesFor(content))
  expect(problems).toEqual([])
  return warnings
}

test.each<[object, RegExp]>([
  [
    { client_addr: '0.0.0.0' },
    /^anyone who can connect to 0\.0\.0\.0:8500 can read and change everything: enable/,
  ],
  [{ client_addr: '8.8.4.4 127.0.0.1' }, /^anyone who can connect to 8\.8\.4\.4:8500 can/],
  [
    { client_addr: '127.0.0.1', addresses: { https: '::' }, ports: { https: 8501 }, tls: { defaults: pair } },
    /^anyone who can connect to \[::\]:8501 can/,
  ],
  [
    {
      client_addr: '10.0.0.4',
      ports: { https: 8501 },
      tls: { defaults: pair, https: { verify_incoming: true } },
    },
    /^tls\.https\.verify_incoming does not protect plain HTTP on 10\.0\.0\.4:8500: set ports\.http to -1/,
  ],
  [{ enable_script_checks: true }, /^enable_script_checks without .* use enable_local_script_checks/],
  [
    { disable_remote_exec: false },
    /^disable_remote_exec = false lets anyone who can write keys run programs/,
  ],
  [
    { tls: { defaults: { ...pair, tls_min_version: 'TLSv1_1' } } },
    /^tls_min_version allows .* no longer secure/,
  ],
  [{ server: true }, /^the server port 8300 is open to everyone, not encrypted: .*keygen -cluster/],
])('%j is dangerous', (content, warning) => {
  expect(warningsFor(content)).toEqual([expect.stringMatching(warning)])
})

test.each<object>([
  {},
  { client_addr: '10.0.0.4' },
  { client_addr: 'fd00::4' },
  { client_addr: '0.0.0.0', enable_script_checks: true, disable_remote_exec: false, acl },
  {
    client_addr: '0.0.0.0',
    ports: { http: -1, https: 8501 },
    tls: { defaults: pair, https: { verify_incoming: true } },
  },
  { server: true, encrypt: Buffer.alloc(32, 1).toString('base64') },
])('%j is not', (content) => {
  expect(warningsFor(content)).toEqual([])
})

test('a server with only a gossip key recommends certificates', () => {
  const key = Buffer.alloc(32, 1).toString('base64')
  const recommended = (content: object): readonly string[] =>
    recommendationsFor(load(linesFor(content)).config as AgentConfig)
  expect(recommended({ server: true, encrypt: key })).toEqual([
    expect.stringMatching(
      /^the server port 8300 is encrypted, .*: any host with the gossip key can pose as a server/,
    ),
  ])
  for (const content of [{ encrypt: key }, { server: true, encrypt: key, bind_addr: '127.0.0.1' }])
    expect(recommended(content)).toEqual([])
})

test('the start-up output shows who can use each port', () => {
  const shown = (content: object): readonly string[] => {
    const config = load(linesFor({ ports: { https: 8501 }, ...content })).config as AgentConfig
    return [describeHttp(config), describeHttps(config)]
  }
  expect(shown({})).toEqual(['only for this host, not encrypted', 'only for this host, encrypted'])
  expect(shown({ client_addr: '10.0.0.4' })).toEqual([
    'open to everyone, not encrypted',
    'open to everyone, encrypted',
  ])
  expect(shown({ client_addr: '10.0.0.4', acl, tls: { https: { ...pair, verify_incoming: true } } })).toEqual(
    ['for clients with a token, not encrypted', 'for clients with a certificate, encrypted'],
  )
})
