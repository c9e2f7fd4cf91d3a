import { normalize } from 'node:path/posix'
import { expect, test } from 'vitest'
import { apiGatewayResources } from '../../../../src/features/mesh/envoy/api-gateway.ts'
import { terminatingResources } from '../../../../src/features/mesh/envoy/terminating.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { gateway, inFiles, web } from '../api-gateway/written.ts'
import { apiGateway, terminating } from './states.ts'

test('a gateway with many files watches only 32, and keeps TLS for the other services', () => {
  const own = Array.from({ length: 70 }, (_, at) => [
    `bank${at}`,
    { CAFile: `/ca${at}`, CertFile: `/cert${at}`, KeyFile: `/key${at}`, SNI: 'bank.test' },
  ])
  const links = { first: { CAFile: '/other' }, ...Object.fromEntries(own), shared: { CAFile: '/ca0' } }
  const resources = terminatingResources(terminating(links))
  for (const each of resources) encodeResource(each)
  const clusterOf = (service: string): string =>
    JSON.stringify(
      resources.find(({ type, name }) => type === 'cluster' && name.startsWith(`${service}.`))?.json,
    )

  expect(resources.filter(({ name }) => name.startsWith('files:'))).toHaveLength(32)
  const watched = ['first', 'bank15', 'bank16', 'shared'].filter((name) => clusterOf(name).includes('files:'))
  expect(watched).toEqual(['bank15', 'shared'])
  for (const text of ['"trusted_ca":{"filename":"/ca69"}', '/cert69', '/key69', '"exact":"bank.test"'])
    expect(clusterOf('bank69')).toContain(text)
})

const linked = () =>
  terminatingResources(terminating({ bank: { CAFile: '/ca', CertFile: '/cert', KeyFile: '/key' } }))
const TLS = { Certificates: [{ Kind: 'file-system-certificate', Name: 'shop' }] }
const served = (cert = '/tls/cert') =>
  apiGatewayResources(apiGateway([inFiles('shop', { cert, key: '/key' }), gateway(web({ TLS }))]))
const filesIn = (json: unknown): string[] =>
  [...JSON.stringify(json).matchAll(/"filename":"(.*?)"/g)].map(([, path = '']) => normalize(path))

test.each([
  ['CAFile', '/ca', linked],
  ['CertFile', '/cert', linked],
  ['KeyFile', '/key', linked],
  ['Certificate', '/tls/cert', served],
  ['a relative Certificate', 'cert', () => served('cert')],
  ['PrivateKey', '/key', served],
])('%s is in a secret that is resent in two spellings', (_, path, resources) => {
  const naming = resources().filter(({ json }) => filesIn(json).includes(path))
  expect(naming).toMatchObject([{ type: 'secret', fallback: { kind: 'reread' } }])
  const [plain, variant] = [naming[0]?.json, naming[0]?.variant?.('')]
  expect(variant).not.toEqual(plain)
  expect(filesIn(variant)).toEqual(filesIn(plain))
})
