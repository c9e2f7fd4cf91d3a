/** Texts and exit codes are Consul's. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const id = 'd6cb4aa5-44e4-89b4-920c-577a9ac59883'
const at = (seconds: number): object => ({
  Vec: [seconds, 0, 0, 0, 0, 0, 0, 0],
  Error: 1.5,
  Adjustment: 0,
  Height: 0.00001,
})
const server = (Node: string, seconds: number): object => ({ Node, Segment: '', Coord: at(seconds) })

const agent = new RecordedAgent({
  'PUT /v1/event/fire/deploy': [200, { ID: id }],
  'PUT /v1/event/fire/deploy?node=%5Ec&service=web&tag=v1&dc=dc2': [200, { ID: id }],
  'PUT /v1/event/fire/deploy?dc=dc2&node=%5Ec&service=web&tag=v1': [200, { ID: id }],
  'PUT /v1/event/fire/refused': [500, 'Invalid node filter'],
  'GET /v1/agent/self': [200, { Config: { NodeName: 'one', Datacenter: 'dc1' } }],
  'GET /v1/coordinate/nodes': [200, [server('one', 0.1), server('Two', 0.4)]],
  'GET /v1/coordinate/datacenters': [
    200,
    [
      { Datacenter: 'dc1', AreaID: 'wan', Coordinates: [server('one', 0)] },
      { Datacenter: 'dc2', AreaID: 'wan', Coordinates: [server('one', 1)] },
    ],
  ],
})
beforeAll(() => agent.start())
afterAll(() => agent.stop())
beforeEach(() => void (agent.asked.length = 0))

const run = (line: string): ReturnType<typeof runWith> =>
  runWith(line.split(' '), { environment: { CONSUL_HTTP_ADDR: agent.address } })

test('an event is fired with its payload and its filters', async () => {
  expect(await run('event -name=deploy v2')).toEqual({ code: 0, stdout: `Event ID: ${id}\n`, stderr: '' })
  expect(await run('event -name deploy -node ^c -service web -tag v1 -datacenter dc2')).toMatchObject({
    code: 0,
  })
  expect(agent.asked[0]).toBe('PUT /v1/event/fire/deploy v2')
})

test.each([
  ['event', 'Event name must be specified'],
  ['event -name=a b c', 'Too many command line arguments.'],
  ['event -name=refused', 'Error firing event: Unexpected response code: 500 (Invalid node filter)'],
  ['rtt', 'One or two node names must be specified'],
  ['rtt a b c', 'One or two node names must be specified'],
  ['rtt -wan one', 'Node names must be specified as <node name>.<datacenter> with -wan'],
  ['rtt one three', 'Could not find a coordinate for node "three"'],
])('%s is rejected', async (line, sentence) => {
  expect(await run(line)).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(sentence) })
})

test.each([
  ['rtt one two', 'Estimated one <-> two rtt: 300.020 ms (using LAN coordinates)\n'],
  ['rtt Two', 'Estimated Two <-> one rtt: 300.020 ms (using LAN coordinates)\n'],
  ['rtt -wan one.dc2', 'Estimated one.dc2 <-> one.dc1 rtt: 1000.020 ms (using WAN coordinates)\n'],
])('%s prints the round-trip time', async (line, stdout) => {
  expect(await run(line)).toEqual({ code: 0, stdout, stderr: '' })
})
