/** A log with many records on one node, which takes every path whose cost could be quadratic. */
import type { CheckData, Command, Operation, RegisterCommand } from '../../../src/state/index.ts'
import { aCheck, aNode, aPolicy, aRole, aService, aSession, aToken } from '../builders.ts'

const register = (parts: Partial<RegisterCommand>): Command => {
  return { type: 'register', node: aNode(), skipNodeUpdate: false, service: undefined, checks: [], ...parts }
}
const deregister = (serviceId: string, checkId: string): Command => {
  return { type: 'deregister', node: 'host-1', serviceId, checkId }
}

/** The state is largest after `grow`. `shrink` removes most of it. */
export function largeLog(count: number): { readonly grow: Command[]; readonly shrink: Command[] } {
  // Not in the order of the ids.
  const many = <T>(make: (id: string) => T): T[] =>
    Array.from({ length: count }, (_, at) => make(String((at * 7_919) % count)))
  const nodeChecks = (fields: Partial<CheckData>): CheckData[] =>
    many((id) => aCheck({ id: `n${id}`, ...fields }))
  const addInstance = (id: string): Command => {
    const operations: Operation[] = [
      { on: 'node', verb: 'set', node: aNode(), index: 0 },
      { on: 'service', verb: 'set', node: 'host-1', service: aService({ id: `s${id}` }), index: 0 },
      {
        on: 'check',
        verb: 'set',
        node: 'host-1',
        check: aCheck({ id: `s${id}`, serviceId: `s${id}` }),
        index: 0,
      },
    ]
    return { type: 'transaction', operations }
  }
  const access = {
    policies: many((id) => aPolicy({ id, name: id })),
    roles: many((id) => aRole({ id, name: id, policies: [id] })),
    tokens: many((id) => aToken({ accessorId: id, policies: [id, id, '1'], roles: [id] })),
  }
  const grow: Command[] = [
    { type: 'raise-format-level', level: 3 },
    ...many(addInstance),
    register({ checks: nodeChecks({}) }),
    register({ service: aService(), checks: many((id) => aCheck({ id: `w${id}`, serviceId: 'web-1' })) }),
    ...many((id): Command => {
      return {
        type: 'create-session',
        session: aSession({ id: id.padStart(36, '0'), nodeChecks: [`n${id}`] }),
      }
    }),
    register({ service: aService({ tags: ['new'] }) }),
    { type: 'change-access', set: access, remove: {} },
  ]
  const shrink: Command[] = [
    register({ checks: nodeChecks({ status: 'critical' }).slice(0, count / 2) }),
    ...many((id) => deregister('', `w${id}`)).slice(0, count / 2),
    deregister('web-1', ''),
    { type: 'change-access', set: {}, remove: { policies: many(String), roles: many(String) } },
    deregister('', ''),
  ]
  return { grow, shrink }
}
