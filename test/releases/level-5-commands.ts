/** The commands and fields of format level 5 for `record-log.ts`, about the names of `level-4-commands.ts`. */
import * as fc from 'fast-check'
import type { Ending } from '../../src/domain/ending.ts'
import { changeOf, wholeChecks } from '../../src/features/notifications/records.ts'
import { silenceKey, silenceTable } from '../../src/features/notifications/silences/table.ts'
import { changeTable, type Command } from '../../src/state/index.ts'
import * as mesh from '../features/mesh/catalog/world.ts'
import { anyToken } from '../state/any-command.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import { anyLevel4Command, nowMs, type Planned } from './level-4-commands.ts'

const facts = {
  state: 'down',
  healthy: 0,
  instances: 2,
  notes: 'n',
  tags: ['a'],
  meta: {},
  nodeMeta: { a: 'b' },
}

/** The same command as a leader writes it at level 5. */
export function atLevel5(planned: Planned): Planned {
  return (store): Command => {
    const command = typeof planned === 'function' ? planned(store) : planned
    switch (command.type) {
      case 'set-protection':
        return { ...command, type: 'protect-service' }
      case 'set-authority':
        if (command.roots?.[0]?.id !== 'bb' || !command.configuration) return command
        return { ...command, configuration: { ...command.configuration, provider: 'vault', usesVault: true } }
      case 'queue-notification': {
        const changes = command.message.changes.map((each) => ({
          ...each,
          facts: { ...facts, service: 'shop' },
        }))
        return { ...command, message: { ...command.message, changes } }
      }
      case 'change-cluster-services': {
        const [registration, id] = [command.registration, command.holders[0]?.id ?? '']
        const formers = [{ kind: 'service', id, host: '10.0.0.1', caller: '10.0.0.2', service: 'shop' }]
        if (!registration) return { ...command, formers }
        const forgotten = [`10.0.0.1 service ${id}`]
        return { ...command, registration: { ...registration, caller: '10.0.0.2' }, forgotten }
      }
      default:
        return command
    }
  }
}

const anyNodeName = fc.constantFrom('n1', 'n2', 'n3')
const anyId = fc.constantFrom('old', 'new', 'job')
const anyEnding = fc.constantFrom<Ending[]>(
  { cause: 'crashed', output: 'killed', exitCode: 137 },
  { cause: 'failing', output: 'down' },
  { cause: 'stopped', output: '' },
)

/** A critical check without output is starting. */
export function job(node: string, status: 'passing' | 'critical', output: string): Command {
  const checks = [aCheck({ id: 'job', serviceId: 'job', type: 'ttl', status, output })]
  const service = aService({ id: 'job', name: 'job' })
  return { type: 'register', node: aNode({ name: node }), skipNodeUpdate: false, service, checks }
}

export const crash: Ending = { cause: 'crashed', output: 'killed' }
export const review: Command = { type: 'review-health' }

/** A service starts too slowly, flaps, is gone, and is dismissed. The entries of the log are 7 s apart. */
export const statesStory: readonly Command[] = [
  job('n1', 'critical', ''),
  ...Array.from({ length: 10 }, () => review),
  ...[1, 2, 3, 4].flatMap(() => [job('n1', 'passing', 'up'), job('n1', 'critical', 'down')]),
  { type: 'deregister-with-cause', node: 'n1', serviceId: 'job', checkId: '', ending: crash },
  ...Array.from({ length: 25 }, () => review),
  { type: 'dismiss-gone-services', names: ['JOB'] },
]

const overrideOf = (node: string, serviceId: string): Command => {
  const origin = { accessorId: '', description: '', reason: 'r', setAt: nowMs, expiresAt: nowMs + 1 }
  const changes = [{ node, serviceId, serviceName: '', set: { parts: { maintenance: 'disks' }, origin } }]
  return { type: 'change-overrides', changes, countMax: 100 }
}

const agentNamed = (name: string, id: string): Command => ({
  type: 'register',
  node: aNode({ name, id: `${id.repeat(8)}-2222-3333-4444-555555555555` }),
  skipNodeUpdate: false,
  service: undefined,
  checks: [],
})

/** Overrides follow a renamed agent, and a cluster service that makes way for an agent. */
export const followingStory: readonly Command[] = [
  agentNamed('before', 'a'),
  overrideOf('before', ''),
  mesh.deregister('', 'before'),
  agentNamed('after', 'a'),
  {
    type: 'change-cluster-services',
    holders: [{ id: 'c9', node: '', name: '' }],
    deletedServices: [],
    deletedChecks: [],
    registration: {
      node: aNode({ name: '10.0.0.9', meta: { 'cluster-services': 'true' } }),
      serviceId: 'c9',
      service: aService({ id: 'c9', name: 'web' }),
      checks: [],
    },
  },
  overrideOf('10.0.0.9', 'c9'),
  agentNamed('10.0.0.9', 'b'),
]

const anyState: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc
      .tuple(
        anyNodeName,
        fc.constantFrom('passing' as const, 'critical' as const),
        fc.constantFrom('', 'text'),
      )
      .map((all) => job(...all)),
  },
  fc.record({
    type: fc.constant('deregister-with-cause' as const),
    node: anyNodeName,
    serviceId: anyId,
    checkId: fc.constant(''),
    ending: anyEnding,
  }),
  fc.tuple(anyNodeName, anyId, anyEnding).map(([node, id, ending]): Command => ({
    type: 'transaction',
    operations: [{ on: 'service', verb: 'delete', node, service: aService({ id }), index: 0, ending }],
  })),
  fc.constantFrom<Command[]>(review, review, { type: 'dismiss-gone-services', names: ['job', 'shop'] }),
)

const anyAging: fc.Arbitrary<Planned> = fc
  .tuple(fc.constantFrom('shop', 'shop', 'none'), fc.constantFrom('newSince', 'passedUntil'), fc.nat(40))
  .map(([service, field, back]) => (store): Command => {
    return { type: 'age-instances', service, field, upTo: store.applied - back }
  })

const anySilence: fc.Arbitrary<Command> = fc
  .tuple(fc.constantFrom('', 'shop', 'SHOP'), fc.constantFrom('', 'n1'), fc.boolean())
  .map(([service, node, isRemoved]) => {
    const origin = { reason: 'r', setAt: nowMs, expiresAt: nowMs + 1, accessorId: 'id-1', description: 'd' }
    const target = { service, node }
    return changeTable(silenceTable, [
      isRemoved ? { delete: silenceKey(target) } : { put: { ...target, ...origin } },
    ])
  })

const anyWholeMessage: fc.Arbitrary<Command> = fc
  .tuple(fc.constantFrom('gone' as const, 'flapping' as const), fc.nat(3))
  .map(([event, sequence]) => {
    const { id: checkId, name: checkName } = wholeChecks[event]
    const subject = { node: '', serviceId: '', serviceName: 'job', checkId, checkName, isInherited: false }
    const failure = { ...subject, status: 'critical' as const, since: 7, output: '' }
    const changes = [changeOf({ ...failure, facts: { ...facts, service: 'job' } })]
    return {
      type: 'queue-notification',
      message: { watch: 'on-call', sequence, id: 'm', event, time: 8, changes },
    }
  })

const Parents = [{ Name: 'edge' }]
const anyGateway: fc.Arbitrary<Command> = fc.constantFrom(
  mesh.putEntry('api-gateway', 'edge', { Listeners: [{ Name: 'web', Port: 8_080, Protocol: 'http' }] }),
  mesh.putEntry('api-gateway', 'EDGE', { Listeners: [{ Name: 'db', Port: 5_432, Protocol: 'tcp' }] }),
  mesh.putEntry('http-route', 'web', { Parents, Rules: [{ Services: [{ Name: 'web' }] }] }),
  mesh.putEntry('tcp-route', 'db', { Parents, Services: [{ Name: 'db' }] }),
  mesh.putEntry('inline-certificate', 'edge', { Certificate: 'certificate', PrivateKey: 'key' }),
  mesh.putEntry('file-system-certificate', 'edge', { Certificate: '/edge.pem', PrivateKey: '/edge.key' }),
  mesh.deleteEntry('api-gateway', 'edge'),
  mesh.deleteEntry('http-route', 'web'),
  mesh.register(aService({ id: 'border', name: 'border', kind: 'mesh-gateway' })),
  mesh.register(aService({ id: 'edge', name: 'edge', kind: 'api-gateway' })),
)

const anyLogin: fc.Arbitrary<Command> = anyToken.map((token) => {
  const method = { name: 'sso', type: 'oidc', displayName: '', description: '', maxTokenTtlMs: 0 }
  const authMethods = [{ ...method, tokenLocality: '' as const, config: { OIDCClientID: 'c' }, salt: 's' }]
  const tokens = [{ ...token, authMethod: 'sso', person: 'mei@example.com' }]
  return { type: 'change-access', set: { authMethods, tokens }, remove: {} }
})

export const anyLevel5Command: fc.Arbitrary<Planned> = fc.oneof(
  { weight: 30, arbitrary: anyLevel4Command.map(atLevel5) },
  { weight: 10, arbitrary: anyState },
  { weight: 4, arbitrary: anyGateway },
  { weight: 3, arbitrary: anyAging },
  { weight: 2, arbitrary: anySilence },
  anyWholeMessage,
  anyLogin,
)

/** A mode from level 4 is paused when the level rises. */
export const pausedMode: Command = mesh.putEntry('service-defaults', 'far', {
  MeshGateway: { Mode: 'local' },
})
