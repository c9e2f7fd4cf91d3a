import { expect, test } from 'vitest'
import type { CatalogChange } from '../../../../../src/agent/local/sync/core/compare.ts'
import { Unwritten } from '../../../../../src/agent/local/sync/core/unwritten.ts'
import { shutdownReason } from '../../../../../src/domain/maintenance.ts'
import type { CheckData, CheckStatus, ServiceData } from '../../../../../src/state/records.ts'
import { aCheck, aService } from '../../builders.ts'

/** An agent that starts with the passing service `web`. */
function play(story: string) {
  const local = {
    node: undefined,
    services: new Map<string, ServiceData>(),
    checks: new Map<string, CheckData>(),
  }
  const none = { node: undefined, services: new Map(), checks: new Map() }
  const copy = () => ({ ...local, services: new Map(local.services), checks: new Map(local.checks) })
  let [known, isPresumed] = [none as typeof local, false]
  const check = (id: string, status: CheckStatus, more = {}) =>
    local.checks.set(id, aCheck(id, { serviceId: 'web', status, ...more }))
  const register = (port: number) => {
    local.services.set('web', aService('web', { port }))
    check('probe', 'passing')
  }
  const remove = (ending?: { cause: 'failing'; output: string }) => {
    unwritten.noteRemoval({ kind: 'service', id: 'web', ending })
    local.services.clear()
    local.checks.clear()
  }
  const change = (): CatalogChange =>
    local.services.has('web')
      ? { kind: 'register', service: local.services.get('web'), checks: [...local.checks.values()] }
      : { kind: 'deregister-service', id: 'web' }
  const write = (isAccepted: boolean) => {
    unwritten.noteSent(change())
    unwritten.noteAnswer(change(), { isAccepted })
    if (isAccepted) known = copy()
  }
  const unwritten = new Unwritten({ local: () => local, isPresumed: () => isPresumed }, [])
  register(80)
  unwritten.start()
  const steps: Record<string, () => unknown> = {
    fail: () => check('probe', 'critical'),
    warn: () => check('probe', 'warning'),
    pass: () => check('probe', 'passing'),
    mask: () => ((isPresumed = true), check('probe', 'critical')),
    drain: () => check('_service_maintenance:web', 'critical'),
    'shut down': () => check('_service_maintenance:web', 'critical', { notes: shutdownReason }),
    'drain node': () => check('_node_maintenance', 'critical', { serviceId: '' }),
    remove: () => remove(),
    crash: () => remove({ cause: 'failing', output: '' }),
    register: () => register(80),
    'register elsewhere': () => register(81),
    accepted: () => write(true),
    denied: () => write(false),
    unanswered: () => unwritten.noteSent(change()),
    'read same': () => unwritten.noteReading({ contents: (known = copy()), isPartial: false }),
    'read empty': () => unwritten.noteReading({ contents: none, isPartial: false }),
    'read hidden': () => unwritten.noteReading({ contents: none, isPartial: true }),
  }
  for (const step of story.split(', ')) (steps[step] ?? expect.unreachable)()
  return {
    out: Object.fromEntries(unwritten.outInstances()),
    unconfirmed: unwritten.confirm(known, new Map()),
  }
}

test.each([
  ['fail', { web: 'failed' }],
  ['fail, denied', { web: 'failed' }],
  ['fail, unanswered', { web: 'failed' }],
  ['fail, read hidden', { web: 'failed' }],
  ['fail, accepted', {}],
  ['fail, accepted, denied', {}],
  ['fail, read same', {}],
  ['fail, read empty', {}],
  ['fail, denied, pass', {}],
  ['fail, accepted, pass, unanswered, fail', { web: 'failed' }],
  ['warn', {}],
  ['mask', {}],
  ['drain', { web: 'withdrawn' }],
  ['drain, accepted', {}],
  ['drain, fail', { web: 'withdrawn' }],
  ['fail, accepted, drain', { web: 'withdrawn' }],
  ['fail, shut down', { web: 'failed' }],
  ['drain node', { '': 'withdrawn' }],
  ['remove', { web: 'withdrawn' }],
  ['remove, denied', { web: 'withdrawn' }],
  ['remove, accepted', {}],
  ['remove, read empty', {}],
  ['crash', { web: 'failed' }],
  ['fail, remove', { web: 'failed' }],
  ['remove, register', {}],
  ['remove, register elsewhere, denied', { web: 'withdrawn' }],
  ['remove, register elsewhere, accepted', {}],
  ['remove, register elsewhere, unanswered, read same', {}],
  ['read empty, denied, remove', {}],
  ['read empty, unanswered, remove', { web: 'withdrawn' }],
  ['read empty, fail, unanswered', {}],
])('after "%s", the agent announces %j', (story, out) => {
  expect(play(story).out).toEqual(out)
})

test.each([
  ['read same', true],
  ['read hidden, accepted', true],
  ['mask, accepted', true],
  ['read hidden, denied', false],
  ['read same, mask, denied', false],
])('after "%s", the instance is confirmed: %s', (story, isConfirmed) => {
  expect(play(story).unconfirmed).toEqual(isConfirmed ? [] : ['web'])
})
