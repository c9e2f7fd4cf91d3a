import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const settings = {
  CleanupDeadServers: true,
  LastContactThreshold: '200ms',
  MaxTrailingLogs: 250,
  MinQuorum: 0,
  ServerStabilizationTime: '10s',
  RedundancyZoneTag: '',
  DisableUpgradeMigration: false,
  UpgradeVersionTag: '',
  ModifyIndex: 7,
}
const server = {
  Name: 'srv-1',
  Address: '10.0.0.1:8300',
  Version: '1.22.0',
  Status: 'leader',
  NodeType: 'voter',
  NodeStatus: 'alive',
  Healthy: true,
  LastContact: '0s',
  LastTerm: 2,
  LastIndex: 42,
}

const agent = new RecordedAgent({
  'DELETE /v1/operator/raft/peer?id=i2': [200, ''],
  'DELETE /v1/operator/raft/peer?address=10.0.0.2%3A8300': [200, ''],
  'POST /v1/operator/raft/transfer-leader': [200, { Success: true }],
  'POST /v1/operator/raft/transfer-leader?id=i2': [404, 'id "i2" was not found'],
  'GET /v1/operator/autopilot/configuration': [200, settings],
  'PUT /v1/operator/autopilot/configuration?cas=7': [200, 'true'],
  'GET /v1/operator/autopilot/configuration?dc=busy': [200, { ...settings, ModifyIndex: 8 }],
  'PUT /v1/operator/autopilot/configuration?dc=busy&cas=8': [200, 'false'],
  'GET /v1/operator/autopilot/configuration?dc=patient': [200, '{"MaxTrailingLogs":18446744073709551615}'],
  'PUT /v1/operator/autopilot/configuration?dc=patient': [200, 'true'],
  'GET /v1/operator/autopilot/state': [
    200,
    {
      Healthy: true,
      FailureTolerance: 0,
      OptimisticFailureTolerance: 0,
      Leader: 'i1',
      Voters: ['i1'],
      Servers: { i1: server },
    },
  ],
  'PUT /v1/agent/leave': [409, 'without this server …'],
  'PUT /v1/agent/leave?force': [200, ''],
})
beforeAll(() => agent.start())
beforeEach(() => void (agent.asked.length = 0))
afterAll(() => agent.stop())

const run = (line: string) => runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address } })

test.each([
  ['operator raft remove-peer -id=i2', 'Removed peer with id "i2"\n'],
  ['operator raft remove-peer -address=10.0.0.2:8300', 'Removed peer with address "10.0.0.2:8300"\n'],
  ['operator raft transfer-leader', 'Success\n'],
  [
    'operator autopilot get-config',
    'CleanupDeadServers = true\nLastContactThreshold = 200ms\nMaxTrailingLogs = 250\nMinQuorum = 0\n' +
      'ServerStabilizationTime = 10s\nRedundancyZoneTag = ""\nDisableUpgradeMigration = false\n' +
      'UpgradeVersionTag = ""\n',
  ],
  ['operator autopilot set-config -min-quorum=3', 'Configuration updated!\n'],
  ['leave -force', 'Graceful leave complete\n'],
])('%s', async (line, stdout) => {
  expect(await run(line)).toEqual({ code: 0, stdout, stderr: '' })
})

test.each([
  ['operator raft remove-peer', 'Error removing peer: an address or id is required for the peer to remove'],
  [
    'operator raft remove-peer -id=a -address=b',
    'Error removing peer: use either the address or the ID, not both',
  ],
  [
    'operator raft transfer-leader -id=i2',
    'Error transferring leadership: Unexpected response code: 404 (id "i2" was not found)',
  ],
  [
    'operator autopilot set-config -datacenter=busy -min-quorum=3',
    'Configuration could not be atomically updated, please try again',
  ],
  ['operator autopilot state -format=xml', 'Unknown format: xml; choose pretty or json'],
  ['leave', 'Error leaving: Unexpected response code: 409 (without this server …)'],
])('%s fails with a sentence', async (line, sentence) => {
  expect(await run(line)).toEqual({ code: 1, stdout: '', stderr: `${sentence}\n` })
})

test('settings of autopilot that are not named stay as they are', async () => {
  await run('operator autopilot set-config -cleanup-dead-servers=false -server-stabilization-time=2s')
  const sent = { ...settings, CleanupDeadServers: false, ServerStabilizationTime: '2s' }
  expect(agent.asked[1]).toBe(`PUT /v1/operator/autopilot/configuration?cas=7 ${JSON.stringify(sent)}`)
})

test('numbers that are too long for JavaScript come back as they were', async () => {
  await run('operator autopilot set-config -datacenter=patient -min-quorum=3')
  expect(agent.asked[1]).toContain('{"MaxTrailingLogs":18446744073709551615,"MinQuorum":3}')
})

test('the state of autopilot is for people, or as JSON for programs', async () => {
  expect((await run('operator autopilot state')).stdout).toBe(
    `Healthy:                      true
Failure Tolerance:            0
Optimistic Failure Tolerance: 0
Leader:                       i1
Voters:
   i1
Servers:
   i1
      Name:            srv-1
      Address:         10.0.0.1:8300
      Version:         1.22.0
      Status:          leader
      Node Type:       voter
      Node Status:     alive
      Healthy:         true
      Last Contact:    0s
      Last Term:       2
      Last Index:      42
`,
  )
  const json = await run('operator autopilot state -format=json')
  expect(JSON.parse(json.stdout)).toMatchObject({ Servers: { i1: server } })
})
