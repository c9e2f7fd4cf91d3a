/** The peering commands other than `services share`, against recorded answers. */
import { expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith, type Answers, type Outcome } from '../fake-environment.ts'
import { aPeering } from './fake-peerings.ts'

async function run(
  line: string,
  answers: Answers,
  headers: Record<string, string> = {},
): Promise<Outcome & { readonly writes: readonly string[] }> {
  const agent = new RecordedAgent(answers, headers)
  await agent.start()
  onTestFinished(() => agent.stop())
  const argv = line.split(' ').map((word) => word.replaceAll('␣', ' '))
  const outcome = await runWith(argv, { environment: { CONSUL_HTTP_ADDR: agent.address } })
  return { ...outcome, writes: agent.asked.filter((each) => !each.startsWith('GET')) }
}

const east = (more: object = {}, stream: object = {}): Answers => ({
  'GET /v1/peering/east': [200, aPeering('east', more, stream)],
})
const ownEntry = { 'X-Proconsul-Primary-Datacenter': 'main', 'X-Proconsul-Own-Exports': 'true' }
const entryPath = 'GET /v1/config/exported-services/default'
const exported = (Service: string, ...Peers: string[]) => ({ Service, Consumers: { Peers } })
const listed = (Name: string, ...peers: string[]) => ({ Name, Consumers: peers.map((Peer) => ({ Peer })) })

test('only the token goes to standard output; exports go to standard error', async () => {
  const outcome = await run(
    'peering generate-token -name=east -meta=a=b -server-external-addresses=x:1,y:2',
    {
      ...east({}, { ExportedServices: ['db', 'web'] }),
      'POST /v1/peering/token': [200, { PeeringToken: 'abc' }],
    },
  )
  expect(outcome).toEqual({
    code: 0,
    stdout: 'abc\n',
    stderr: 'These services will be exported to east: db, web\n',
    writes: [
      'POST /v1/peering/token {"PeerName":"east","Meta":{"a":"b"},"ServerExternalAddresses":["x:1","y:2"]}',
    ],
  })
})

test('a token that is spent counts as success, even if the reads after it fail', async () => {
  const answers: Answers = { 'POST /v1/peering/establish': [200, {}] }
  expect(await run('peering establish -name=east -peering-token=abc', answers)).toMatchObject({
    code: 0,
    stdout: 'Successfully established peering connection with east\n',
    stderr: expect.stringContaining('cannot tell what will be exported'),
  })
})

test.each([
  ['peering generate-token', 'Missing the required -name flag'],
  ['peering generate-token -name=east -format=xml', 'Invalid -format'],
  ['peering generate-token -name=east -meta=a', 'Missing "="'],
  ['peering establish -name=east', 'Missing the required -peering-token flag'],
  ['peering use -name=east', 'Missing the required -service flag'],
  ['peering use -name=west -service=db', 'No peering with name west found.'],
  ['peering read -name=west', 'No peering with name west found.'],
  ['services export -name=db', 'Missing the required -consumer-peers flag'],
  ['services export -name=db -consumer-peers=a,,b', 'an item of the list is empty'],
  ['services export -name=db -consumer-partitions=a', 'no admin partitions'],
  ['services exported-services -filter=Nothing==1', 'Failed to create boolean expression'],
  ['services override -name=db -weight=0', 'db is a shared name'],
])('%s writes nothing', async (line, reason) => {
  const answers: Answers = {
    'GET /v1/peering/west': [404, ''],
    'GET /v1/catalog/service/db': [200, [{ Node: 'a', ServiceID: 'db', PeerName: 'east' }]],
  }
  expect(await run(line, answers)).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining(reason),
    writes: [],
  })
})

test("the list has Consul's columns", async () => {
  const all = [
    aPeering('west', { Meta: { b: '2', a: '1' } }, { ImportedServices: ['db'] }),
    aPeering('east', { State: 'FAILING' }, { LastError: 'the port is closed' }),
  ]
  expect(await run('peering list', { 'GET /v1/peerings': [200, all] })).toMatchObject({
    stdout: [
      'Name  State    Imported Svcs  Exported Svcs  Meta',
      'east  FAILING  0              0',
      'west  ACTIVE   1              0              a=1,b=2\n',
    ].join('\n'),
    stderr: 'east: the port is closed\n',
  })
})

test.each([
  'peering list',
  'peering read -name=east',
  'catalog services -peer=east',
  'catalog services -peer=east -node=a',
])('%s prints no control character from a peer', async (line) => {
  const text = 'a\u001b[2J\nState: ACTIVE'
  const found = aPeering('east', { PeerServerName: text, PeerServerAddresses: [text] }, { LastError: text })
  const { stdout, stderr } = await run(line, {
    'GET /v1/peerings': [200, [found]],
    'GET /v1/peering/east': [200, found],
    'GET /v1/catalog/services?peer=east': [200, { [text]: [] }],
    'GET /v1/catalog/node/a?peer=east': [
      200,
      { Services: { a: { Service: text }, b: { Service: 'constructor' } } },
    ],
  })
  expect(stdout + stderr).toContain(String.raw`a\u001b[2J\u000aState`)
  expect(stdout + stderr).not.toContain('\u001b')
})

test.each([
  ['ACTIVE', false],
  ['TERMINATED', false],
  ['FAILING', true],
])('deleting a peering that is %s says to delete it there too: %s', async (State, warns) => {
  const answers: Answers = { ...east({ State }), 'DELETE /v1/peering/east': [200, ''] }
  const { code, stderr, writes } = await run('peering delete -name=east', answers)
  expect([code, stderr.includes('there too'), writes]).toEqual([0, warns, ['DELETE /v1/peering/east']])
})

test("in the primary's default, an export extends the entry and keeps the rest of it", async () => {
  const entry = { Services: [listed('db', 'west'), listed('web', 'west')], Meta: { a: 'b' }, ModifyIndex: 5 }
  const { stdout, writes } = await run('services export -name=db -consumer-peers=east,west', {
    'GET /v1/exported-services': [200, []],
    [entryPath]: [200, entry],
    'PUT /v1/config?cas=5': [200, 'true'],
  })
  expect(stdout).toBe('Successfully exported service "db" to cluster peers "east,west"\n')
  expect(JSON.parse(writes[0]?.split(' ')[2] ?? '')).toMatchObject({
    Meta: { a: 'b' },
    Services: [listed('db', 'west', 'east'), listed('web', 'west')],
  })
})

test.each([
  ['a secondary datacenter', 200, { 'X-Proconsul-Primary-Datacenter': 'main' }],
  ['a secondary with its own entry', 200, ownEntry],
  ["the agent's default_namespace", 200, { 'X-Proconsul-Namespace': 'dev' }],
])("in %s, an export goes into the peering's own list", async (_, status, headers) => {
  const answers: Answers = {
    ...east({ Exports: ['web'] }),
    'GET /v1/exported-services': [status, []],
    'PUT /v1/peering/east?cas=7': [200, 'true'],
  }
  expect(await run('services export -name=db -consumer-peers=east', answers, headers)).toMatchObject({
    code: 0,
    writes: ['PUT /v1/peering/east?cas=7 {"Exports":["web","db"]}'],
  })
})

test('unexport removes the name from the entry and from the list, in any letter case', async () => {
  const { code, writes } = await run('services unexport -name=db -consumer-peers=EAST', {
    ...east({ Exports: ['DB', 'web'] }),
    'GET /v1/exported-services': [200, []],
    [entryPath]: [200, { Services: [listed('db', 'east'), listed('web', 'east')], ModifyIndex: 5 }],
    'PUT /v1/config?cas=5': [200, 'true'],
    'PUT /v1/peering/east?cas=7': [200, 'true'],
  })
  expect([code, ...writes]).toEqual([
    0,
    expect.stringContaining(`"Services":${JSON.stringify([listed('web', 'east')])}`),
    'PUT /v1/peering/east?cas=7 {"Exports":["web"]}',
  ])
})

test.each([
  [ownEntry, 1],
  [{ 'X-Proconsul-Primary-Datacenter': 'main' }, 0],
])('in a secondary, unexport edits only an entry that applies there: %j', async (headers, count) => {
  const answers: Answers = {
    ...east(),
    'GET /v1/exported-services': [200, []],
    [entryPath]: [200, { Services: [listed('db', 'east')], ModifyIndex: 5 }],
    'PUT /v1/config?cas=5': [200, 'true'],
  }
  const { code, writes } = await run('services unexport -name=db -consumer-peers=east', answers, headers)
  expect([code, writes.length]).toEqual([0, count])
})

test('the imported services are listed with their peers, and can be filtered', async () => {
  const rows = [
    { Service: 'db', SourcePeer: 'east' },
    { Service: 'web', SourcePeer: 'west' },
  ]
  const output = async (flags: string): Promise<string> =>
    (await run(`services imported-services${flags}`, { 'GET /v1/imported-services': [200, rows] })).stdout
  expect(await output('')).toBe('Service  Source Peer\ndb       east\nweb      west\n')
  expect(JSON.parse(await output(' -format=json -filter=SourcePeer==west'))).toEqual([rows[1]])
  expect(await output(' -filter=Service==none')).toBe('No imported services found\n')
})

test('unexport fails while * still exports the service', async () => {
  const answers: Answers = {
    ...east({ Exports: ['*'] }, { ExportedServices: ['db'] }),
    'GET /v1/exported-services': [200, []],
    [entryPath]: [404, ''],
  }
  expect(await run('services unexport -name=db -consumer-peers=east', answers)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('still exported to east'),
  })
})

test('the exported services are listed with their peers, and can be filtered', async () => {
  const answers: Answers = {
    'GET /v1/exported-services': [200, [exported('db', 'east'), exported('web', 'east', 'later')]],
  }
  expect((await run('services exported-services', answers)).stdout).toBe(
    'Service  Consumer Peers\ndb       east\nweb      east, later\n',
  )
  const filtered = await run(
    'services exported-services -format=json -filter=later␣in␣Consumers.Peers',
    answers,
  )
  expect(JSON.parse(filtered.stdout)).toEqual([exported('web', 'east', 'later')])
})

test('a list that keeps changing ends in an error, not in a loop', async () => {
  const answers: Answers = { ...east(), 'PUT /v1/peering/east?cas=7': [200, 'false'] }
  expect(await run('peering use -name=east -service=db', answers)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Somebody else changed'),
  })
})
