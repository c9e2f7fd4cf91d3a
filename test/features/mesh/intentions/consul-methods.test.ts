/** What Consul's agents ask about intentions, chains and defaults. */
import { expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { Reader } from '../../../../src/formats/msgpack/reader.ts'
import { encodeValues, fieldsOf, plain, readValue } from '../../../../src/formats/msgpack/value.ts'
import { answerWith } from '../../../../src/consul-rpc/answer.ts'
import { methods } from '../../../consul-rpc/all-methods.ts'
import { meshWorld, resolver, speaks } from '../chain/world.ts'

const { api, put } = meshWorld()
const answer = answerWith(methods, api, silentLogger)
const unpacked = (bytes: Buffer) => fieldsOf(readValue(new Reader(bytes)))

function call(method: string, args: object): ReturnType<typeof answer> {
  const received = unpacked(encodeValues({ Datacenter: 'dc1', ...args }))
  return answer({ method, sequence: 1, args: received }, new Cancellation())
}

test('intentions are written, found, matched, checked and deleted', async () => {
  const ends = { SourceNS: 'default', SourceName: 'web', DestinationName: 'db' }
  const { result: ID } = await call('Intention.Apply', {
    Op: 'create',
    Intention: { ...ends, Action: 'allow' },
  })
  const updated = await call('Intention.Apply', { Op: 'update', Intention: { ...ends, ID, Action: 'deny' } })
  expect(updated).toEqual({ result: ID })
  await call('Intention.Apply', {
    Op: 'upsert',
    Intention: { ...ends, DestinationName: '*', Action: 'allow' },
  })
  const found = { Intentions: [{ ID, Action: 'deny', Precedence: 9, Hash: expect.any(Buffer) }] }
  expect((await call('Intention.Get', { IntentionID: ID })).result).toMatchObject(found)
  expect((await call('Intention.Get', { Exact: ends })).result).toMatchObject(found)
  expect((await call('Intention.Check', { Check: { ...ends, SourceType: 'consul' } })).result).toMatchObject({
    Allowed: false,
  })
  const Match = {
    Type: 'source',
    Entries: ['web', 'api', 'web'].map((Name) => ({ Namespace: 'default', Name })),
  }
  const both = [{ DestinationName: 'db' }, { DestinationName: '*' }]
  expect((await call('Intention.Match', { Match })).result).toMatchObject({ Matches: [both, null, both] })
  await call('Intention.Apply', { Op: 'delete', Intention: { ID } })
  await call('Intention.Apply', { Op: 'delete', Intention: { ...ends, DestinationName: '*' } })
  expect((await call('Intention.List', {})).result).toMatchObject({ Intentions: [] })
  expect((await call('Intention.Get', { IntentionID: ID })).error).toBe('Intention not found')
  expect((await call('Intention.Apply', { Op: 'delete-all' })).error).toContain('Invalid Intention operation')
})

test('chains have their durations in nanoseconds, and defaults come as bytes', async () => {
  put(speaks('db', 'http'), resolver('db', { RequestTimeout: '3s' }))
  const overrides = { EvaluateInDatacenter: 'dc2', OverrideConnectTimeout: 2e9 }
  expect((await call('DiscoveryChain.Get', { Name: 'db', ...overrides })).result).toMatchObject({
    Chain: {
      Nodes: {
        'resolver:db.default.default.dc2': { Resolver: { ConnectTimeout: 2e9, RequestTimeout: 3e9 } },
      },
    },
  })
  const Upstream = { ServiceName: { Name: 'db' } }
  const args = { Name: 'web', UpstreamServiceNames: [Upstream], MeshGateway: { Mode: 'local' } }
  const { result } = await call('ConfigEntry.ResolveServiceConfig', args)
  expect(plain(unpacked(result as Buffer))).toMatchObject({
    UpstreamConfigs: [{ Upstream, Config: { protocol: 'http', mesh_gateway: { Mode: 'local' } } }],
  })
})

test('a transparent proxy learns the names that its service may call', async () => {
  const Intention = { SourceNS: 'default', SourceName: 'cron', DestinationName: 'mail', Action: 'allow' }
  await call('Intention.Apply', { Op: 'upsert', Intention })
  await call('Intention.Apply', {
    Op: 'upsert',
    Intention: { ...Intention, DestinationName: '*', Action: 'deny' },
  })
  const { result } = await call('Internal.IntentionUpstreams', { ServiceName: 'cron' })
  expect(result).toMatchObject({ Services: [{ Name: 'mail' }] })
})
