/** The commands and envelopes of format level 8 for `record-log.ts`. */
import type { Parts } from '../../src/features/overrides/record.ts'
import { serfHealth } from '../../src/state/catalog/serf-health.ts'
import type { Command } from '../../src/state/index.ts'
import type { PutNamespaceCommand } from '../../src/state/namespaces/table.ts'
import { aCheck, aNode, aService } from '../state/builders.ts'
import { nowMs, type Planned } from './level-4-commands.ts'

interface Namespaced {
  readonly namespace: string
  readonly planned: Planned
  /** It was proposed for the first namespace of this name, which has since been deleted. */
  readonly isLate?: boolean
}

export type Step = Planned | Namespaced

export const within = (namespace: string, plan: readonly Planned[]): readonly Step[] =>
  plan.map((planned) => ({ namespace, planned }))

export const put = (name: string, mustExist = false, maxBytes?: number): PutNamespaceCommand => ({
  type: 'put-namespace',
  data: { name, description: `für ${name}`, meta: { team: 'shop' }, echoesAcls: mustExist },
  maxBytes,
  mustExist,
})

export const node = 'shared-host'

const instance = (status: 'passing' | 'critical'): Command => ({
  type: 'register',
  node: aNode({ name: node }),
  skipNodeUpdate: false,
  service: aService({ id: 'pay-1', name: 'pay', tags: ['primary'] }),
  checks: [
    aCheck({ id: serfHealth, serviceId: '', status: 'passing' }),
    aCheck({ id: 'pay-1', serviceId: 'pay-1', type: 'ttl', status }),
  ],
})

export function override(serviceId: string, parts?: Parts): Command {
  const origin = { accessorId: 'id-1', description: 'd', reason: 'r', setAt: nowMs, expiresAt: nowMs + 1 }
  const change = parts ? { set: { parts, origin } } : { remove: ['maintenance'] as const }
  return {
    type: 'change-overrides',
    changes: [{ node, serviceId, serviceName: serviceId && 'pay', ...change }],
    countMax: 100,
  }
}

/** An instance crashes while an override hides its tag. */
export const hiddenTagStory: readonly Command[] = [
  instance('passing'),
  override('pay-1', { tags: ['!primary', 'canary'] }),
  instance('critical'),
  { type: 'deregister', node, serviceId: 'pay-1', checkId: '' },
]

/** A host is drained while it is in dev, and joins prod afterwards. */
export const creationStory: readonly Step[] = [
  put('dev', true),
  put('dev', false, 2 ** 20),
  put('dev', true),
  put('default', true),
  put('prod'),
  instance('passing'),
  ...within('dev', [instance('passing')]),
  override('', { maintenance: 'disks' }),
  ...within('prod', [instance('passing'), override('', { maintenance: 'only here' })]),
]

/** The drain ends. A late write reaches neither the deleted namespace nor its successor. */
export const deletionStory: readonly Step[] = [
  override(''),
  { type: 'delete-namespace', name: 'dev', force: false },
  { type: 'delete-namespace', name: 'dev', force: true },
  { namespace: 'dev', planned: instance('passing'), isLate: true },
  put('dev'),
  { namespace: 'dev', planned: instance('passing'), isLate: true },
]
