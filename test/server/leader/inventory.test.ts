import { expect, test } from 'vitest'
import { wiped } from '../../../src/ports/agent-sync.ts'
import { inventoryCommands, standingOf } from '../../../src/server/leader/inventory.ts'
import { aCheck, aNode, aService, Registry } from '../../state/builders.ts'

const node = aNode().name

/** The node of a server. Its agent has registered `web` with its check, and `disk`. Others have added `db` and `audit`. */
function commandsFor({
  isFailed = false,
  isReplaced = false,
  hasLostData = false,
  serviceIds = [] as string[],
  checkIds = [] as string[],
}) {
  const log = new Registry()
  log.register({
    service: aService({ id: 'consul' }),
    checks: [aCheck({ id: 'serfHealth', status: isFailed ? 'critical' : 'passing' })],
  })
  log.register({
    service: aService({ id: 'web' }),
    checks: [aCheck({ id: 'alive', serviceId: 'web' }), aCheck({ id: 'disk' })],
    byAgent: 'set-tags',
  })
  log.register({ service: aService({ id: 'db' }), checks: [aCheck({ id: 'audit' })] })
  return inventoryCommands(log.store, node, { serviceIds, checkIds, hasLostData }, { isReplaced })
}

const stopped = (serviceId: string) => ({ type: 'deregister', node, serviceId, checkId: '' })
const lost = (serviceId: string) => ({ ...stopped(serviceId), type: 'deregister-with-cause', ending: wiped })
const check = (checkId: string) => ({ ...stopped(''), checkId })
const bothChecks = [check('audit'), check('disk')]

test.each([
  ['what the agent owned', {}, [stopped('web'), check('disk')]],
  ['a check of a listed service', { serviceIds: ['web'], checkIds: ['disk'] }, [check('alive')]],
  ['nothing foreign after a restart', { isFailed: true }, [stopped('web'), check('disk')]],
  [
    'nothing foreign from a wiped node that never failed',
    { hasLostData: true },
    [lost('web'), check('disk')],
  ],
  [
    'all from a wiped node that failed',
    { hasLostData: true, isFailed: true },
    [stopped('db'), stopped('web'), ...bothChecks],
  ],
  ['all from a replaced node', { isReplaced: true }, [lost('db'), lost('web'), ...bothChecks]],
])('an inventory removes %s', (_, facts, commands) => {
  expect(commandsFor(facts)).toEqual(commands)
})

test.each([
  { serviceIds: ['db'], checkIds: ['audit'] },
  { serviceIds: [], checkIds: ['audit'] },
])('an inventory claims the unmarked entries that it lists: %j', (unmarked) => {
  const listed = {
    serviceIds: ['web', ...unmarked.serviceIds],
    checkIds: ['alive', 'disk', ...unmarked.checkIds],
  }
  expect(commandsFor(listed)).toEqual([{ type: 'claim-entries', node, ...unmarked }])
})

test.each([
  ['web', 'passing', 'serving'],
  ['web', 'critical', 'failed'],
  ['consul', 'passing', 'unlisted'],
] as const)('a node with the service %s that is %s counts as %s', (id, status, standing) => {
  const log = new Registry()
  log.register({ service: aService({ id }), checks: [aCheck({ id: 'serfHealth', status })] })
  expect(standingOf(log.store, node)).toBe(standing)
})
