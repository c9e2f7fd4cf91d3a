/** Replication deletes only what came from the same primary, unless an operator agrees. */
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { anonymousAccessorId } from '../../../src/base/failure.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { keepAccess } from '../../../src/features/acl/access-keeper.ts'
import { replicateAccess } from '../../../src/features/acl/replication.ts'
import type { ConfigWithAcl } from '../../../src/features/acl/settings.ts'
import { acceptPrimary } from '../../../src/features/mesh/config-api/own-entries.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import type { ChangeAccessCommand } from '../../../src/state/index.ts'
import { aPolicy, aRole, aToken } from '../../state/builders.ts'
import { aclWorld, management } from '../../support/acl-world.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { replicationOf } from '../../support/replication.ts'
import { classify } from '../../support/routes.ts'

const recordsOf = (name: string): ChangeAccessCommand['set'] => ({
  policies: [aPolicy({ id: `${name}-policy`, name: `${name}-policy` })],
  roles: [aRole({ id: `${name}-role`, name: `${name}-role` })],
  tokens: [aToken({ accessorId: `${name}-token` })],
})

class Datacenter {
  readonly registry = new LocalRegistry()
  readonly clock = new ManualClock()

  add(set: ChangeAccessCommand['set']): void {
    this.registry.apply({ type: 'change-access', set, remove: {} })
  }

  bootstrap(): void {
    this.registry.apply({ type: 'bootstrap-access', token: aToken({ isLocal: true }), resetIndex: 0 })
  }

  /** Runs the leader's task of a primary. */
  async lead(): Promise<void> {
    const { registry, clock } = this
    const config = { primaryDatacenter: registry.datacenter, acl: {} } as ConfigWithAcl
    await keepAccess({ registry, clock, log }, config).run(new Cancellation())
  }

  /** Replicates from a cluster that has the records of these names, until each table is copied or refused. */
  async follow(cluster: string, ...names: string[]): Promise<string> {
    const { registry, clock } = this
    const primary = aclWorld()
    primary.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: cluster })
    for (const name of names)
      primary.registry.apply({ type: 'change-access', set: recordsOf(name), remove: {} })
    registry.others.set('west', primary.api)
    const { replication } = replicationOf({ registry, clock }, () => management)
    const tables = Object.values(replicateAccess(replication, registry, { replicatesTokens: true }))
    const end = replication.whileLeader()
    onTestFinished(end)
    await clock.advanceUntil(() => tables.every(({ index, failure }) => index > 0 || failure))
    const conditions = replication.conditions().filter(({ code }) => code === 'replication-needs-consent')
    end()
    return conditions.map(({ message }) => message).join('\n')
  }

  async consent(): Promise<void> {
    const request = classify(apiRequest('PUT', '/v1/config-accept-primary'))
    await acceptPrimary({ registry: this.registry, primaryDatacenter: 'west' }, { request })
  }

  has(name: string): boolean[] {
    const { access } = this.registry.state
    return [
      access.one('policies', `${name}-policy`),
      access.one('roles', `${name}-role`),
      access.one('tokens', `${name}-token`),
    ].map((query) => query.run().value !== undefined)
  }
}

type Step = (here: Datacenter) => unknown
const store: Step = (here) => here.add(recordsOf('old'))
const share: Step = (here) => here.add(recordsOf('shared'))
const bootstrap: Step = (here) => here.bootstrap()
const lead: Step = (here) => here.lead()
const consent: Step = (here) => here.consent()
const copyFrom =
  (cluster: string): Step =>
  (here) =>
    here.follow(cluster, 'old', 'shared')

test.each<[string, readonly Step[], boolean]>([
  ['a primary', [store, lead], true],
  ['a primary that began as a clone of the other', [store, share, lead], true],
  ['a primary of 0.11.0', [bootstrap, store], true],
  ['a secondary that was promoted in between', [copyFrom('east'), lead], true],
  ['a secondary of another cluster', [copyFrom('lost')], true],
  ['a secondary that has consented for an earlier primary', [copyFrom('lost'), consent], true],
  ['a secondary', [copyFrom('east')], false],
  ['a secondary of 0.11.0', [store], false],
  ['a secondary of 0.11.0 that once was a primary', [bootstrap, store, share], false],
  ['a primary that has consented in advance', [store, lead, consent], false],
])(
  'before the records of %s are deleted, it asks for consent if they may be the last copy',
  async (_, steps, isNeeded) => {
    const here = new Datacenter()
    for (const step of steps) await step(here)
    const message = await here.follow('east', 'shared')
    expect(message).toMatch(
      isNeeded ? /^(?=.*old-policy)(?=.*old-role)(?=.*old-token).*config-accept-primary/ : /^$/,
    )
    expect(here.has('old')).toEqual([isNeeded, isNeeded, isNeeded])
    await here.consent()
    expect(await here.follow('east', 'shared')).toBe('')
    expect([...here.has('old'), ...here.has('shared')]).toEqual([false, false, false, true, true, true])
  },
)

test('a new primary that has all records needs no consent, and may delete them later', async () => {
  const here = new Datacenter()
  await here.follow('lost', 'old')
  expect([await here.follow('east', 'old'), await here.follow('east')]).toEqual(['', ''])
  expect(here.has('old')).toEqual([false, false, false])
})

test("the rights of a primary's anonymous token count as its own", async () => {
  const here = new Datacenter()
  await here.lead()
  here.add({
    ...recordsOf('shared'),
    tokens: [aToken({ accessorId: anonymousAccessorId, policies: ['shared-policy'] })],
  })
  expect(await here.follow('east', 'shared')).toContain(anonymousAccessorId)
})

test('a token that has expired is no loss', async () => {
  const here = new Datacenter()
  await here.lead()
  here.add({ tokens: [aToken({ accessorId: 'old-token', expiresAtMs: here.registry.nowMs() - 1 })] })
  expect(await here.follow('east', 'shared')).toBe('')
})
