/** `services share`: its steps, its refusals, and runs that are interrupted. */
import { performance } from 'node:perf_hooks'
import { expect, onTestFinished, test, vi } from 'vitest'
import { aPeering, FakePeerings } from './fake-peerings.ts'

const share = 'services share -name=vault -from=default -to=dev'
const steps = [
  'POST default peering/token',
  'POST dev peering/establish',
  'PUT default peering/ns-dev',
  'PUT dev peering/ns-default',
]

async function world(peerings: Record<string, object> = {}): Promise<FakePeerings> {
  const fake = await FakePeerings.start()
  fake.instances.set('default/vault', 'warning')
  for (const [key, more] of Object.entries(peerings))
    fake.peerings.set(key, aPeering(key.split('/')[1] ?? '', more))
  return fake
}

const shared = {
  'default/ns-dev': { State: 'ACTIVE', Exports: ['vault'], SharedNames: [] },
  'dev/ns-default': { State: 'ACTIVE', Exports: [], SharedNames: ['vault'] },
}

test('it peers, exports and then shares the name, and a second run writes nothing', async () => {
  const fake = await world()
  for (const _ of ['first', 'second']) {
    expect(await fake.run(share)).toMatchObject({ code: 0, stdout: 'vault of default now resolves in dev\n' })
    expect(fake.writes).toEqual(steps)
  }
  expect(Object.fromEntries(fake.peerings)).toMatchObject(shared)
})

test.each([1, 2, 3, 4])('a run that ends after write %i is finished by the next', async (writes) => {
  const fake = await world()
  fake.writesLeft = writes
  expect((await fake.run(share)).code).toBe(1)
  fake.writesLeft = Infinity
  expect((await fake.run(share)).code).toBe(0)
  expect(Object.fromEntries(fake.peerings)).toMatchObject(shared)
})

test.each([1, 2, 3, 4])('a run that ends after write %i is undone by -remove', async (writes) => {
  const fake = await world()
  fake.writesLeft = writes
  await fake.run(share)
  fake.writesLeft = Infinity
  expect([(await fake.run(`${share} -remove`)).code, fake.peerings.size]).toEqual([0, 0])
})

test.each([1, 2, 3, 4])(
  'a removal that ends after write %i is finished or undone by the next run',
  async (writes) => {
    for (const [next, peerings] of [
      [`${share} -remove`, 0],
      [share, 2],
    ] as const) {
      const fake = await world()
      await fake.run(share)
      fake.writesLeft = writes
      expect((await fake.run(`${share} -remove`)).code).toBe(1)
      fake.writesLeft = Infinity
      expect([(await fake.run(next)).code, fake.peerings.size]).toEqual([0, peerings])
    }
  },
)

test('the name goes before the export, and the peerings stay while the other direction uses them', async () => {
  const fake = await world()
  fake.instances.set('dev/mail', 'passing')
  await fake.run(share)
  expect((await fake.run('services share -name=mail -from=dev -to=default')).code).toBe(0)
  fake.writes.length = 0
  await fake.run(`${share} -remove`)
  expect(fake.writes).toEqual(['PUT dev peering/ns-default', 'PUT default peering/ns-dev'])
})

test('a peering that the entry exports to is not deleted', async () => {
  const fake = await world({
    'default/ns-dev': { StreamStatus: { ExportedServices: ['db'] } },
    'dev/ns-default': { PeerID: 'id-of-ns-dev' },
  })
  expect([(await fake.run(`${share} -remove`)).code, fake.writes]).toEqual([0, []])
})

test.each([
  [
    'a restored pair',
    {
      'default/ns-dev': { State: 'FAILING', PeerID: 'id-of-ns-default' },
      'dev/ns-default': { State: 'FAILING' },
    },
  ],
  ['an unused token', { 'dev/ns-default': { State: 'PENDING' } }],
])('the roles of %s stay', async (_, peerings) => {
  const fake = await world(peerings)
  expect((await fake.run(share)).code).toBe(0)
  expect(fake.writes.slice(0, 2)).toEqual(['POST dev peering/token', 'POST default peering/establish'])
})

test.each([
  ['default/ns-dev', ['vault']],
  ['dev/ns-default', []],
])('%s is revived without what it exported to a half that is gone', async (half, exports) => {
  const fake = await world({ [half]: { State: 'TERMINATED', Exports: ['db'] } })
  expect(await fake.run(share)).toMatchObject({ code: 0, stdout: expect.stringContaining('Withdrew') })
  expect(fake.peerings.get(half)?.Exports).toEqual(exports)
})

test('if both sides have an unused token, the source keeps its role', async () => {
  const fake = await world({ 'default/ns-dev': { State: 'PENDING' }, 'dev/ns-default': { State: 'PENDING' } })
  expect([(await fake.run(share)).code, ...fake.writes]).toEqual([
    0,
    'DELETE dev peering/ns-default',
    ...steps,
  ])
})

test("somebody else's change of a list is kept", async () => {
  const fake = await world({ 'default/ns-dev': {}, 'dev/ns-default': { PeerID: 'id-of-ns-dev' } })
  fake.beforeWrite = () => {
    fake.beforeWrite = () => {}
    Object.assign(fake.peerings.get('default/ns-dev') ?? {}, { Exports: ['db'], ModifyIndex: 20 })
  }
  await fake.run(share)
  expect(fake.peerings.get('default/ns-dev')?.Exports).toEqual(['db', 'vault'])
})

test.each<[string, string, Record<string, object>?]>([
  ['are both dev', 'services share -name=vault -from=dev -to=dev'],
  ['"none" does not exist', 'services share -name=vault -from=default -to=none'],
  ['more than 60 characters', `services share -name=vault -from=default -to=${'a'.repeat(61)}`],
  ['cannot be a shared name', 'services share -name=* -from=default -to=dev'],
  ['cannot be a shared name', 'services share -name=Consul -from=default -to=dev'],
  ['instances of its own in default', 'services share -name=vault -from=dev -to=default'],
  ['use -listed=false without -remove', `${share} -remove -listed=false`],
  ['already answered by the peer east', share, { 'dev/east': { SharedNames: ['vault'] } }],
  ['ns-dev in default does not lead', share, { 'default/ns-dev': {} }],
  ['ns-dev in default does not lead', `${share} -remove`, { 'default/ns-dev': { State: 'FAILING' } }],
  [
    'ns-default in dev does not lead',
    share,
    { 'default/ns-dev': { State: 'PENDING' }, 'dev/ns-default': { PeerID: 'other' } },
  ],
])('nothing is written if: %s', async (reason, line, peerings) => {
  const fake = await world(peerings)
  expect(await fake.run(line)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(reason) })
  expect(fake.writes).toEqual([])
})

test.each([
  ['all its instances in default are critical', 'critical'],
  ['default has no instance', ''],
])('after 30 seconds it undoes nothing, and says: %s', async (reason, status) => {
  const fake = await world()
  fake.instances.set('default/vault', status)
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 20_000))
  onTestFinished(() => clock.mockRestore())
  expect(await fake.run(share)).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) })
  expect(Object.fromEntries(fake.peerings)).toMatchObject(shared)
})

test('-listed says what it does, stays without the flag, and ends with -listed=false', async () => {
  const fake = await world()
  const listedAfter = async (flag: string) => {
    const { stdout } = await fake.run(share + flag)
    return [
      stdout.split('\n').at(-3),
      (fake.peerings.get('dev/ns-default') as { ListedNames?: string[] }).ListedNames,
    ]
  }
  expect([await listedAfter(' -listed'), await listedAfter(''), await listedAfter(' -listed=false')]).toEqual(
    [
      [
        'vault is listed in namespace dev: proxies there obey the tags that default sets, and Prometheus scrapes its instances',
        ['vault'],
      ],
      [undefined, ['vault']],
      ['vault is not listed in namespace dev', []],
    ],
  )
})

test.each([
  ['default', 'prod', true],
  ['prod', 'dev', false],
  ['default', 'dev', false],
])('sharing from %s to %s warns of production: %s', async (from, to, warns) => {
  const fake = await world()
  fake.instances.set(`${from}/vault`, 'passing')
  const { code, stderr } = await fake.run(`services share -name=vault -from=${from} -to=${to}`)
  expect([code, stderr.includes('prod is marked as production')]).toEqual([0, warns])
})

test("swapped flags do not advise deregistering production's instances", async () => {
  const fake = await world()
  fake.instances.set('prod/vault', 'passing')
  const { stderr } = await fake.run('services share -name=vault -from=dev -to=prod')
  expect(stderr).toMatch(/check whether you meant -from=prod -to=dev\n$/)
})

test('after 30 seconds it names the cause of a skipped instance', async () => {
  const StreamStatus = { ImportProblems: { vault: '1 instance skipped, the first because of its address' } }
  const fake = await world({
    'default/ns-dev': {},
    'dev/ns-default': { PeerID: 'id-of-ns-dev', StreamStatus },
  })
  fake.instances.set('default/vault', '')
  let nowMs = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 20_000))
  onTestFinished(() => clock.mockRestore())
  expect(await fake.run(share)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('seconds: 1 instance skipped'),
  })
})
