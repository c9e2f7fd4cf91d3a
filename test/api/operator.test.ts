import { expect, test } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { anAutopilot } from '../state/builders.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

const path = '/v1/operator/autopilot/configuration'
const server = {
  id: 'id-1',
  node: 'n1',
  address: '127.0.0.1:8300',
  status: 'alive',
  build: '1.22.0',
  leader: true,
  voter: true,
  healthy: true,
  silentMs: 12.3,
  lastIndex: 9,
  lastTerm: 2,
  stableForMs: 5_500,
} as const

test('the autopilot settings are replaced as a whole, optionally with compare-and-set', async () => {
  const { api, registry } = registryWorld()
  expect((await ask(api, `GET ${path}`)).status).toBe(404)
  registry.apply({ type: 'set-autopilot', settings: anAutopilot(), cas: 0 })
  const shown = {
    CleanupDeadServers: true,
    LastContactThreshold: '200ms',
    MaxTrailingLogs: 250,
    MinQuorum: 0,
    ServerStabilizationTime: '10s',
    RedundancyZoneTag: '',
    DisableUpgradeMigration: false,
    UpgradeVersionTag: '',
    CreateIndex: 11,
    ModifyIndex: 11,
  }
  expect((await ask(api, `GET ${path}`)).json).toEqual(shown)
  const body = { ...shown, minquorum: 3, MinQuorum: undefined, ServerStabilizationTime: '1m' }
  expect((await ask(api, `PUT ${path}?cas=10`, { body })).text).toBe('false')
  expect((await ask(api, `PUT ${path}?cas=11`, { body })).text).toBe('true')
  expect((await ask(api, `GET ${path}`)).json).toEqual({
    ...shown,
    MinQuorum: 3,
    ServerStabilizationTime: '1m0s',
    ModifyIndex: 13,
  })
})

test.each([
  [`PUT ${path}?cas=x`, {}, 400, 'Error parsing cas value: strconv.ParseUint: parsing "x": invalid syntax'],
  [
    `PUT ${path}`,
    { MinQuorum: -1 },
    400,
    /^Error parsing autopilot config: MinQuorum: expected a whole number/,
  ],
  // Whatever is left out is reset, so a slip of the pen must not pass.
  [
    `PUT ${path}`,
    { CleanupDeadServer: true },
    400,
    'Error parsing autopilot config: json: unknown field "CleanupDeadServer"',
  ],
  ['DELETE /v1/operator/raft/peer', '', 400, /^Must specify either \?id/],
  ['DELETE /v1/operator/raft/peer?id=a&address=b', '', 400, 'Must specify only one of ?id or ?address'],
  [
    'DELETE /v1/operator/raft/peer?address=10.0.0.9:8300',
    '',
    500,
    'address "10.0.0.9:8300" was not found in the Raft configuration',
  ],
  [
    'POST /v1/operator/raft/transfer-leader?id=nobody',
    '',
    500,
    /^Could not find address for server id nobody$/,
  ],
  ['POST /v1/operator/raft/transfer-leader?id=id-1', '', 500, /^cannot transfer leadership to itself$/],
  ['POST /v1/operator/raft/transfer-leader', '', 500, /^cannot find peer$/],
])('%s %j fails with %i', async (line, body, status, text) => {
  const { api } = registryWorld()
  const reply = await ask(api, line, { body })
  expect(reply.status).toBe(status)
  expect(reply.text).toMatch(text)
})

test('a server is removed by id or address, and leadership moves by request', async () => {
  const { api, registry } = registryWorld()
  const view = registry.raft()
  const other = { ...view.servers[0], id: 'id-2', leader: false }
  Object.assign(registry, { raft: () => ({ ...view, servers: [...view.servers, other] }) })
  const replies = [
    await ask(api, 'DELETE /v1/operator/raft/peer?id=id-1'),
    await ask(api, 'DELETE /v1/operator/raft/peer?address=127.0.0.1:8300'),
    await ask(api, 'POST /v1/operator/raft/transfer-leader'),
    await ask(api, 'POST /v1/operator/raft/transfer-leader?id=id-2'),
  ]
  expect(replies.map(({ status, text }) => [status, text])).toEqual([
    [200, ''],
    [200, ''],
    [200, '{"Success":true}'],
    [200, '{"Success":true}'],
  ])
  expect(registry.asked).toEqual(['remove id-1', 'remove id-1', 'transfer to undefined', 'transfer to id-2'])
})

test('the health of the servers is a 429 when one is not well, with the same body', async () => {
  const { api, registry } = registryWorld()
  registry.health = { healthy: true, failureTolerance: 1, servers: [server] }
  const well = await ask(api, 'GET /v1/operator/autopilot/health')
  expect(well.status).toBe(200)
  expect(well.json).toEqual({
    Healthy: true,
    FailureTolerance: 1,
    Servers: [
      {
        ID: 'id-1',
        Name: 'n1',
        Address: '127.0.0.1:8300',
        SerfStatus: 'alive',
        Version: '1.22.0',
        Leader: true,
        LastContact: '12ms',
        LastTerm: 2,
        LastIndex: 9,
        Healthy: true,
        Voter: true,
        StableSince: '1969-12-31T23:59:54Z',
      },
    ],
  })
  registry.health = { healthy: false, failureTolerance: 0, servers: [{ ...server, healthy: false }] }
  const ill = await ask(api, 'GET /v1/operator/autopilot/health')
  expect(ill.status).toBe(429)
  expect(ill.json).toMatchObject({ Healthy: false, Servers: [{ Healthy: false }] })
})

test('the state of autopilot names leader and voters, and each server by its id', async () => {
  const { api, registry } = registryWorld()
  const joining = { ...server, id: 'id-2', leader: false, voter: false }
  registry.health = { healthy: true, failureTolerance: 0, servers: [server, joining] }
  const { status, json } = await ask(api, 'GET /v1/operator/autopilot/state')
  expect(status).toBe(200)
  expect(json).toMatchObject({
    Leader: 'id-1',
    Voters: ['id-1'],
    Servers: { 'id-1': { Status: 'leader', NodeStatus: 'alive' }, 'id-2': { Status: 'non-voter' } },
  })
})

test('only the leader reports the health of servers; every server knows the settings', () => {
  expect(isForLeader(apiRequest('GET', '/v1/operator/autopilot/health'))).toBe(true)
  expect(isForLeader(apiRequest('GET', '/v1/operator/autopilot/state'))).toBe(true)
  expect(isForLeader(apiRequest('POST', '/v1/operator/raft/transfer-leader'))).toBe(true)
  expect(isForLeader(apiRequest('GET', path))).toBe(false)
})
