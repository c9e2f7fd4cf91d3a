import { expect, test } from 'vitest'
import { terminatingResources } from '../../../../src/features/mesh/envoy/terminating.ts'
import { encodeResource } from '../../../../src/features/mesh/xds/encode.ts'
import { terminating } from './states.ts'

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
