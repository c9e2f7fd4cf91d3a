import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const pool = { Segment: '', Keys: { newKey: 2, oldKey: 3 }, PrimaryKeys: { oldKey: 3 }, NumNodes: 3 }
const pools = [
  { ...pool, WAN: true, Datacenter: 'dc1', Keys: { oldKey: 1 }, PrimaryKeys: { oldKey: 1 }, NumNodes: 1 },
  { ...pool, WAN: false, Datacenter: 'dc1' },
]

const agent = new RecordedAgent({
  'GET /v1/operator/keyring': [200, pools],
  'GET /v1/operator/keyring?local-only=true': [200, pools.slice(1)],
  'POST /v1/operator/keyring': [200, pools],
  'PUT /v1/operator/keyring?relay-factor=2': [200, ''],
  'PUT /v1/operator/keyring': [200, [{ ...pools[1], Messages: { thief: 'no answer' } }]],
  'DELETE /v1/operator/keyring': [500, '1 error occurred:\n\t* WAN error: 1/1 nodes reported failure\n\n'],
})
beforeAll(() => agent.start())
beforeEach(() => void (agent.asked.length = 0))
afterAll(() => agent.stop())

const run = (line: string) => runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address } })

test('keygen prints a key of 32 bytes, another one each time', async () => {
  const [one, two] = [await run('keygen'), await run('keygen')]
  expect(one).toMatchObject({ code: 0, stderr: '' })
  expect(one.stdout).toMatch(/^[A-Za-z0-9+/]{43}=\n$/)
  expect(two.stdout).not.toBe(one.stdout)
})

test('keys are listed by pool, with the number of agents that have them', async () => {
  const lan = 'dc1 (LAN):\n  newKey [2/3]\n  oldKey [3/3]\n'
  expect((await run('keyring -list')).stdout).toBe(
    `==> Gathering installed encryption keys...\n\nWAN:\n  oldKey [1/1]\n\n${lan}`,
  )
  expect((await run('keyring -list -local-only')).stdout).toBe(
    `==> Gathering installed encryption keys...\n\n${lan}`,
  )
  expect((await run('keyring -list-primary')).stdout).toMatch(
    /^==> Gathering installed primary .*dc1 \(LAN\):\n {2}oldKey \[3\/3\]\n$/s,
  )
})

test('a change prints how many agents applied it, if the agent reports that', async () => {
  expect(await run('keyring -install=newKey')).toMatchObject({
    code: 0,
    stdout: '==> Installing new gossip encryption key...\n',
    stderr: 'WAN: 1/1 nodes\ndc1 (LAN): 3/3 nodes\n',
  })
  expect(await run('keyring -use=newKey -relay-factor=2')).toMatchObject({
    code: 0,
    stdout: '==> Changing primary gossip encryption key...\n',
    stderr: '',
  })
})

test('a failure is printed with the message of the agent', async () => {
  const { code, stdout, stderr } = await run('keyring -remove=oldKey')
  expect({ code, stdout }).toEqual({ code: 1, stdout: '==> Removing gossip encryption key...\n' })
  expect(stderr).toMatch(
    /^error: Unexpected response code: 500 \(1 error occurred:\n\t\* WAN error: 1\/1 nodes/,
  )
})

test.each(['keyring', 'keyring -list -use=newKey', 'keyring -install=a -remove=b'])(
  '%s: one thing at a time',
  async (line) => {
    expect(await run(line)).toMatchObject({ code: 1, stderr: expect.stringMatching(/^Exactly one of/) })
    expect(agent.asked).toEqual([])
  },
)

test('a change that went on without some agents names them', async () => {
  expect(await run('keyring -use=fingerprint:0a1b2c3d')).toMatchObject({
    code: 0,
    stderr: 'dc1 (LAN): 2/3 nodes\n  thief: no answer\n',
  })
})
