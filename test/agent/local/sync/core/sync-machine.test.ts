/** Single rules, and what transcripts do not show. The commands are those of transcript.ts. */
import { describe, expect, test } from 'vitest'
import type { SyncEffect, SyncEvent } from '../../../../../src/agent/local/sync/core/types.ts'
import { aNode } from '../../../../state/builders.ts'
import { aCheck } from '../../builders.ts'
import { execute } from './transcript.ts'
import { World } from './world.ts'

/** Returns what the commands have caused, without times. */
function play(world: World, commands: string): readonly string[] {
  world.lines.length = world.effects.length = 0
  for (const line of commands.split('; ')) execute(world, line)
  return world.lines.map((line) => line.replace(/^\s*\S+\s+/, '').replace(' token=agent', ''))
}

/** The catalog has `web` with its check `alive`. */
function synced(commands = 'wait 0'): World {
  const world = new World()
  play(world, `register web check=alive; wait 0; ${commands}`)
  return world
}

const effectsOf = ({ effects }: World, kind: SyncEffect['kind']) =>
  effects.filter((each) => each.kind === kind)

describe('a pass', () => {
  test('settles only the changes from before it began', () => {
    const world = synced('hold; register db; wait 0')
    const first = world.machine.unsettledVersion
    play(world, 'register job')
    const second = world.machine.unsettledVersion
    play(world, 'release; wait 0')
    expect(second).not.toBe(first)
    expect(effectsOf(world, 'settled')).toMatchObject([{ version: first }, { version: second }])
  })

  test.each(['no-leader', 'void-ticket write'])('settles nothing after "%s"', (refusal) => {
    const world = synced(`refuse ${refusal}`)
    play(world, 'register db; wait 0')
    expect(effectsOf(world, 'settled')).toEqual([])
  })

  test('is not joined by another when a removal is saved', () => {
    const world = synced('sync-now; wait 0; hold; register db; wait 0; deregister web')
    expect(play(world, 'wait 1')).toEqual([
      'save pending removal of web',
      'save pending removal of check alive',
    ])
  })

  test('accepts only the answer that it waits for', () => {
    const answers: SyncEvent[] = [
      { kind: 'ticket-done', result: { ticket: '1', standing: 'serving' } },
      { kind: 'read-done', result: { contents: new World().catalog, isPartial: false } },
      { kind: 'prepared' },
      { kind: 'write-done', id: 0, refusal: undefined },
      { kind: 'inventory-done', result: { ticket: '2', hasRemoved: false } },
    ]
    const world = new World()
    play(world, 'hold; wait 0')
    for (const answer of answers) {
      for (const other of answers.filter((each) => each !== answer))
        expect(() => world.step(other)).toThrow('waits for all its requests')
      world.step(answer)
    }
  })

  test('that is only a precaution waits in a large cluster, unless a change has failed', () => {
    const delayMsAfter = (commands: string): number => {
      const world = synced(`agents 5000; ${commands}`)
      world.step({ kind: 'sync-soon', isPrecaution: true })
      let delayMs = 0
      while (!play(world, 'wait 1').includes('read')) delayMs += 1_000
      return delayMs
    }
    expect(delayMsAfter('wait 0')).toBe(12_000)
    expect(delayMsAfter('refuse conflict write; register db; wait 33')).toBe(1_000)
  })
})

describe('a ticket', () => {
  test('that is denied is asked for again with each read, and the sync goes on without', () => {
    const world = synced('refuse forbidden ticket; restart; wait 0')
    expect(play(world, 'register db; sync-now; wait 0')).toEqual(['ticket', 'forbidden', 'read', 'write db'])
  })

  test('is renewed without a pause after each of many elections', () => {
    const world = synced()
    for (const id of ['a', 'b', 'c', 'd']) play(world, `election; register ${id}; wait 0`)
    expect(world.catalog.services.size).toBe(5)
  })

  test.each([
    ['serving', 'wait 0'],
    ['serving', 'hide-services'],
    ['serving', 'refuse forbidden read'],
    ['serving', 'catalog-gets consul'],
    ['unlisted', 'catalog-loses web; catalog-gets consul'],
    ['failed', 'result serfHealth critical; wait 0'],
  ])('tells the standing only once; a later read finds %s after "%s"', (standing, commands) => {
    const world = synced(commands)
    play(world, 'sync-now; wait 0')
    expect(effectsOf(world, 'prepare')).toMatchObject([{ standing }])
  })
})

describe('an inventory', () => {
  test('lists the checks too', () => {
    const world = synced()
    play(world, 'sync-requested; wait 0')
    expect(effectsOf(world, 'inventory')).toMatchObject([{ inventory: { checkIds: ['alive'] } }])
  })

  test.each([
    ['failed', false],
    ['no-leader', false],
    ['conflict', true],
  ])('follows a write that ended as %s: %s', (code, follows) => {
    const lines = play(synced(`refuse ${code} write`), 'register db; sync-requested; wait 0')
    expect(lines.includes('inventory web db')).toBe(follows)
  })

  test('of a failed node is sent again at once when a service has been confirmed', () => {
    const world = Object.assign(new World(), { standing: 'failed' })
    play(world, 'refuse forbidden write token=old; register web token=old; wait 0')
    expect(effectsOf(world, 'inventory')).toMatchObject([{ inventory: { unconfirmedIds: ['web'] } }])
    play(world, 'register web token=new; wait 0')
    expect(effectsOf(world, 'inventory')).toMatchObject([{ inventory: { unconfirmedIds: [] } }])
  })

  test('whose ticket is void is sent three times without a pause', () => {
    const world = synced('refuse void-ticket inventory')
    play(world, 'sync-requested; wait 0')
    expect(effectsOf(world, 'inventory')).toHaveLength(3)
  })
})

describe('an agent that may not read', () => {
  const blind = 'refuse forbidden read; sync-now; wait 0'

  test('sends its changes and its inventory, also without a ticket', () => {
    expect(play(synced(), `register db; ${blind}`)).toEqual([
      'read',
      'forbidden',
      'write db',
      'inventory web db',
    ])
    const world = synced('refuse forbidden ticket; restart; wait 0')
    play(world, blind)
    expect(play(world, 'register db; sync-now; wait 0')).toEqual([
      'ticket',
      'forbidden',
      'read',
      'forbidden',
      'write db',
    ])
  })

  test.each(['sync-soon', 'sync-requested'])(
    'sends everything again after %s, with its removals',
    (event) => {
      const world = synced(`register db; wait 0; ${blind}; catalog-loses web`)
      expect(play(world, `deregister db; ${event}; wait 0.1`)).toEqual(
        expect.arrayContaining(['write web alive=passing', 'write removal of db']),
      )
    },
  )

  test('sends everything again when its inventory has removed something', () => {
    const world = synced('register db; wait 0; deregister db; wait 0; catalog-gets db')
    expect(play(world, blind)).toContain('write web alive=passing')
  })

  test('does not wait for its token while its node is failed', () => {
    const world = Object.assign(new World(), { standing: 'failed' })
    expect(play(world, `register web; ${blind}`)).toContain('inventory web')
  })
})

describe('a removal', () => {
  test('is saved at once before the first read, and if reads hide its entry', () => {
    for (const commands of ['restart', 'hide-services; sync-now; wait 0'])
      expect(play(synced(commands), 'deregister web')).toEqual(['save pending removal of web'])
  })

  test('is saved when the agent stops', () => {
    const world = synced('deregister-check alive')
    world.step({ kind: 'stop' })
    expect(effectsOf(world, 'save-removal')).toMatchObject([{ removal: { id: 'alive' } }])
    play(world, 'deregister web')
    expect(world.machine.wakeAtMs).toBe(Infinity)
  })

  test('is saved after a second although another one was confirmed', () => {
    const world = synced('register db; wait 0; refuse conflict db; deregister web; deregister db')
    expect(play(world, 'wait 1')).toContain('save pending removal of db')
  })

  test('replaces the saved cause of an earlier one', () => {
    const world = synced('deregister web crashed; register web; deregister web')
    expect(play(world, 'restart; wait 0')).toContain('write removal of web')
  })

  test('never takes an entry of the leader', () => {
    const world = synced('hide-services; sync-now; wait 0')
    expect(play(world, 'deregister consul; deregister-check serfHealth; wait 0')).toEqual([])
  })

  test('ends the denial of its service at the next read', () => {
    const { machine } = synced('refuse forbidden db; register db; wait 0; deregister db; sync-now; wait 0')
    expect(machine.denials().size).toBe(0)
  })
})

test('new output waits for its interval, unless it is urgent', () => {
  const world = synced('sync-now; wait 7; sync-now; wait 0')
  const published = (commands: string) => (play(world, commands), world.catalog.checks.get('alive')?.output)
  for (const output of ['first', 'urgent', 'later']) {
    world.local.checks.set('alive', aCheck('alive', { serviceId: 'web', output }))
    world.step({ kind: 'changed', ...(output === 'urgent' && { urgentOutput: 'alive' }) })
    play(world, 'wait 0')
  }
  expect([published('wait 292'), published('wait 1')]).toEqual(['urgent', 'later'])
})

test.each<[string, (world: World) => unknown]>([
  ['another host with its name', ({ catalog }) => (catalog.node = aNode({ id: 'other' }))],
  ['another service', (world) => play(world, 'register db check=alive')],
])('a restarted agent inherits no result from %s', (_, happen) => {
  const world = synced()
  happen(world)
  play(world, 'restart; wait 0')
  expect(effectsOf(world, 'inherit-result')).toEqual([])
})

test.each([
  { isPartial: false, node: undefined, corrected: ['node host-1', 'service db', 'check disk'] },
  {
    isPartial: true,
    node: aNode({ address: 'other' }),
    corrected: ['node host-1', 'service db', 'check disk'],
  },
  { isPartial: true, node: undefined, corrected: ['service db'] },
])('the log blames others only for what a read can show (%#)', ({ isPartial, node, corrected }) => {
  const world = synced('register db; result disk passing; wait 0; catalog-gets db tags=theirs')
  if (isPartial) play(world, 'hide-services web')
  world.catalog.node = node
  world.catalog.checks.delete('disk')
  play(world, 'sync-now; wait 0')
  expect(effectsOf(world, 'log')).toMatchObject([{ fields: { corrected } }])
})

describe('new tags stay pending', () => {
  test('while the catalog denies them', () => {
    const world = synced('refuse forbidden write; register web tags=new override; wait 0; sync-now; wait 0')
    expect(play(world, 'accept-all; sync-now; wait 0')).toContain('write web tag=new')
  })

  test('only until a read shows them', () => {
    const world = synced('lose-answer; register web tags=new override; wait 0')
    expect(play(world, 'wait 1')).toEqual(['ticket', 'read', 'inventory web'])
  })

  test('when an earlier write that kept the tags is acknowledged', () => {
    const world = synced('register web tags=old override; wait 0; catalog-loses web')
    expect(play(world, 'sync-now; wait 0')).toContain('write web tag=old alive=passing keep-tags')
    expect(effectsOf(world, 'tags-acknowledged')).toEqual([])
  })
})

test('a service whose registration may have arrived is removed before the next read', () => {
  const world = synced('lose-answer; register db; register job; wait 0')
  expect(play(world, 'refuse forbidden read; deregister db; wait 0')).toContain('write removal of db')
})

test.each([
  ['registration-refused', 'register db'],
  ['catalog-refuses', 'register web tags=new'],
  ['catalog-refuses', 'hide-services; sync-now'],
])('a denied service counts as unlisted only if that is certain: %s after "%s"', (code, commands) => {
  expect(synced(`refuse forbidden write; ${commands}; wait 0`).machine.conditions()).toMatchObject([{ code }])
})

test('a check that is removed and registered again is sent again', () => {
  expect(play(synced('deregister-check alive; wait 0'), 'register web check=alive; wait 0')).toEqual([
    'write alive=passing',
  ])
})

test('during an outage, the hint of a new leader lets one change try early, beginning with a read', () => {
  const world = synced('agents 5000; refuse no-leader; wait 93')
  world.step({ kind: 'sync-soon', isPrecaution: true })
  expect(play(world, 'register db; wait 2')).toEqual(['read', 'no-leader'])
  expect(play(world, 'register job; wait 2')).toEqual([])
})

test('the log does not blame others for output that has waited', () => {
  const world = synced()
  for (const output of ['first', 'second']) {
    world.local.checks.set('alive', aCheck('alive', { serviceId: 'web', output }))
    expect(play(world, 'wait 300').filter((line) => line !== 'read')).toEqual(['write alive=passing'])
  }
})

test('a stop releases the callers that wait for a change which no pass has begun', () => {
  const world = synced('hold; register db; wait 0; register job')
  const version = world.machine.unsettledVersion
  world.step({ kind: 'stop' })
  expect(effectsOf(world, 'settled').at(-1)).toEqual({ kind: 'settled', version })
})
