/** What leaders do by themselves: bootstrap in the primary datacenter, and replication in the others. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger, type Logger } from '../../../../src/base/logger.ts'
import { changeEntries } from '../../../../src/features/mesh/writes/apply.ts'
import { bootstrapEntries, usableEntries } from '../../../../src/features/mesh/config-api/bootstrap.ts'
import { decodeEntry } from '../../../../src/features/mesh/entries/decode.ts'
import { acceptPrimary, markOwnEntries } from '../../../../src/features/mesh/config-api/own-entries.ts'
import { replicatedEntries } from '../../../../src/features/mesh/config-api/replication.ts'
import { tokens } from '../../../support/access-control.ts'
import { apiRequest } from '../../../../src/ports/request.ts'
import { classify } from '../../../support/routes.ts'
import { replicationOf } from '../../../support/replication.ts'
import { repeatOn } from '../../../support/task-loop.ts'
import { deregister, plain, register } from '../catalog/world.ts'
import { contentOf, defaults, entryWorld, router } from './entry-world.ts'
import { accepted } from './recorded.ts'

function warningsLog(): { readonly log: Logger; readonly warnings: string[] } {
  const warnings: string[] = []
  const warn: Logger['warn'] = (message, details) =>
    void warnings.push(`${message} ${JSON.stringify(details)}`)
  return { log: { ...silentLogger, warn }, warnings }
}

test('bootstrap keeps what exists, and warns of each entry that it cannot create', async () => {
  const { registry, clock, labels, send } = entryWorld()
  const { log, warnings } = warningsLog()
  const given = [
    router('web', 'api'),
    defaults('web'),
    defaults('api'),
    defaults('db'),
    router('db', 'api'),
    { kind: 'api-gateway', name: 'in' },
    7,
  ]
  const entries = await usableEntries(given, log)
  expect(warnings).toEqual([expect.stringContaining('api-gateway/in'), expect.stringContaining('kind')])
  registry.apply(changeEntries([{ put: decodeEntry(defaults('db', 'tcp')) }]))
  onTestFinished(
    repeatOn(
      registry.state,
      clock,
      log,
    )(
      bootstrapEntries(
        { registry, tools: { log }, settings: { defaultPolicy: 'deny', domain: 'consul' } },
        entries,
      ),
    ),
  )
  await clock.advanceUntil(() => warnings.length > 2)
  expect(warnings.slice(2)).toEqual([expect.stringMatching(/NOT created.*service-router\/db/)])
  expect(labels()).toEqual([
    'service-defaults/api',
    'service-defaults/db',
    'service-defaults/web',
    'service-router/web',
  ])
  expect((await send('GET /v1/config/service-defaults/db')).json).toMatchObject({ Protocol: 'tcp' })
})

function datacenters(rules: string) {
  const control = tokens({
    root: 'mesh = "write" service_prefix "" { policy = "write" intentions = "write" }',
    copy: rules,
  })
  const [primary, secondary] = [entryWorld(control.access), entryWorld()]
  const { log, warnings } = warningsLog()
  const { registry, clock } = secondary
  registry.others.set('west', primary.api)
  const { replication } = replicationOf({ registry, clock, log }, () => 'copy')
  replication.add(replicatedEntries(registry))
  const start = (): void => onTestFinished(replication.whileLeader())
  const copied = async (): Promise<void> => {
    await clock.advanceUntil(() => secondary.labels().join() === primary.labels().join())
    expect(contentOf(registry.state)).toEqual(contentOf(primary.registry.state))
  }
  return { primary, secondary, control, warnings, start, copied, conditions: () => replication.conditions() }
}

test('another datacenter copies all kinds but exports, then only the changes, each batch in one step', async () => {
  const { primary, secondary, start, copied } = datacenters('acl = "write"')
  await primary.put(...accepted.map(({ given }) => given))
  await primary.send('DELETE /v1/config/exported-services/default')
  await secondary.put(defaults('stray'))
  start()
  await copied()
  const before = secondary.registry.index
  await primary.send('PUT /v1/config-batch', [
    { Set: router('a', 'b') },
    { Set: defaults('b') },
    { Delete: defaults('bare') },
  ])
  await copied()
  expect(secondary.registry.index).toBe(before + 1)
  expect(secondary.labels()).not.toContain('service-defaults/bare')
})

test('entries that need several pages are all copied', async () => {
  const { primary, secondary, start, copied } = datacenters('acl = "write"')
  const large = (at: number): object => ({
    Kind: 'terminating-gateway',
    Name: `s${at}`,
    Services: [{ Name: 'db', CAFile: 'x'.repeat(500_000) }],
  })
  await primary.put(...Array.from({ length: 20 }, (_, at) => large(at)))
  expect((await primary.send('GET /v1/internal/config-changes')).json).toHaveProperty('next')
  start()
  await copied()
  expect(secondary.labels()).toHaveLength(20)
})

test('a token that sees only some entries deletes no copy, and the log names the remedy', async () => {
  const { primary, secondary, control, warnings, start, copied } = datacenters(
    'service "web" { policy = "read" }',
  )
  await primary.put(defaults('web'), defaults('db'))
  await secondary.put(defaults('db'))
  start()
  await secondary.clock.advanceUntil(() => warnings.length > 0)
  expect(warnings[0]).toContain('acl.tokens.replication')
  expect(secondary.labels()).toEqual(['service-defaults/db'])
  control.set('copy', 'mesh = "read" service_prefix "" { policy = "read" }')
  primary.clock.advance(1_000)
  await copied()
})

test('a primary datacenter that has lost its data deletes no copy before its first entry', async () => {
  const { primary, secondary, warnings, start, copied } = datacenters('acl = "write"')
  await secondary.put(defaults('db'))
  // From now on, whatever never existed has a higher index than 1.
  primary.registry.apply(register(plain('gone')))
  const { index: upTo } = primary.registry.apply(deregister('gone'))
  primary.registry.apply({ type: 'reap-tombstones', upTo, atMost: 100 })
  start()
  await secondary.clock.advanceUntil(() => warnings.length > 0 || secondary.labels().length === 0)
  expect(secondary.labels()).toEqual(['service-defaults/db'])
  expect(warnings[0]).toContain('may have lost its data')
  await primary.put(defaults('web'))
  await primary.send('DELETE /v1/config/service-defaults/web')
  await copied()
  expect(secondary.labels()).toEqual([])
})

describe('a datacenter that was its own primary', () => {
  async function merged(...own: readonly object[]) {
    const both = datacenters('acl = "write"')
    await both.primary.put(defaults('web'), defaults('db'))
    await both.secondary.put(...own)
    const leadAsPrimary = () => markOwnEntries(both.secondary.registry).run(new Cancellation())
    await leadAsPrimary()
    both.start()
    const waits = () => both.secondary.clock.advanceUntil(() => both.conditions().length > 0)
    return { ...both, leadAsPrimary, waits }
  }

  test('keeps its entries, and lists those at stake, until an operator agrees', async () => {
    const { secondary, conditions, copied, waits } = await merged(defaults('pay'), defaults('db', 'tcp'))
    await waits()
    const atStake = 'remove service-defaults/pay, and replace service-defaults/db'
    expect(conditions()).toEqual([
      { code: 'replication-needs-consent', message: expect.stringContaining(atStake) },
    ])
    expect(secondary.labels()).toEqual(['service-defaults/db', 'service-defaults/pay'])

    const request = classify(apiRequest('PUT', '/v1/config-accept-primary'))
    await acceptPrimary({ registry: secondary.registry, primaryDatacenter: 'west' }, { request })
    await copied()
    await secondary.clock.advanceUntil(() => conditions().length === 0)
  })

  test('goes on by itself once the primary has its entries, and then follows deletions', async () => {
    const { primary, copied, waits } = await merged(defaults('pay'))
    await waits()
    await primary.put(defaults('pay'))
    await copied()
    await primary.send('DELETE /v1/config/service-defaults/pay')
    await copied()
  })

  test('waits again after another time as its own primary', async () => {
    const { primary, secondary, copied, leadAsPrimary, waits } = await merged(defaults('db'))
    await copied()
    await leadAsPrimary()
    await primary.send('DELETE /v1/config/service-defaults/db')
    await waits()
    expect(secondary.labels()).toContain('service-defaults/db')
  })

  test('cannot give up its entries while it still is', async () => {
    const { status, text } = await entryWorld().send('PUT /v1/config-accept-primary')
    expect([status, text]).toEqual([400, expect.stringContaining('dc1 is the primary datacenter')])
  })
})

test.each([
  ['service-defaults', 'web'],
  ['proxy-defaults', 'global'],
])('a bootstrap entry %s/%s with the transparent mode is not created, with a warning', async (kind, name) => {
  const { log, warnings } = warningsLog()
  expect(await usableEntries([{ kind, name, mode: 'transparent' }], log)).toEqual([])
  expect(warnings).toEqual([
    expect.stringMatching(`NOT created.*${kind}/${name}.*transparent.* is not supported`),
  ])
})
