import { expect, test } from 'vitest'
import { settingsOf } from '../../../../src/config/feature-settings.ts'
import { xdsSettings } from '../../../../src/features/mesh/xds/settings.ts'
import { client, load, write } from '../../../config/loading.ts'

function read(text: string, flags = client) {
  const { config, problems, warnings } = load(`${flags} -config-file=${write('xds.hcl', text)}`)
  if (!config) throw new Error(problems.join('\n'))
  return { ...settingsOf(config, xdsSettings), warnings, notes: xdsSettings.notes?.(config) }
}

const pair = 'tls { grpc { cert_file = "a.pem", key_file = "a-key.pem" } }'

test('the ports are closed by default, and -dev opens the one that needs no certificate', () => {
  expect(read('')).toMatchObject({ plain: { port: -1 }, secure: { port: -1 }, notes: [] })
  expect(read('', '-dev')).toMatchObject({
    plain: { port: 8502, hosts: ['127.0.0.1'] },
    secure: { port: -1 },
    warnings: [],
  })
  expect(read(pair, '-dev').secure.port).toBe(8503)
})

test('validate names each address that opens', () => {
  expect(
    read(`ports { grpc = 8502, grpc_tls = 8503 } addresses { grpc = "127.0.0.2 unix:///run/x.sock" } ${pair}`)
      .notes,
  ).toEqual([
    'ports.grpc opens tcp://127.0.0.2:8502 and unix:///run/x.sock for Envoy (xDS)',
    'ports.grpc_tls opens tcp://127.0.0.1:8503 for Envoy (xDS)',
  ])
})

test('a port that other hosts can use without a token is named as a danger', () => {
  const open = 'ports { grpc = 8502 } addresses { grpc = "0.0.0.0" }'
  expect(read(open).notes?.[1]).toContain('anyone who can connect to 0.0.0.0:8502')
  expect(read(`${open} acl { enabled = true, default_policy = "deny" }`).notes).toHaveLength(1)
})

test.each([
  ['ports { grpc = 8502 } client_addr = "unix:///run/x.sock"', 'addresses.grpc has no address of this host'],
  ['ports { grpc_tls = 8503 }', 'there is no certificate'],
  [`ports { grpc_tls = 8503 } ${pair} tls { grpc { verify_incoming = true } }`, 'needs ca_file'],
])('%s warns, and opens nothing', (text, warning) => {
  expect(read(text)).toMatchObject({
    plain: { port: -1 },
    secure: { port: -1 },
    warnings: [expect.stringContaining(warning)],
  })
})
