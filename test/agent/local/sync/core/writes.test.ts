import { expect, test } from 'vitest'
import type { CatalogChange } from '../../../../../src/agent/local/sync/core/compare.ts'
import type {
  KnownContents,
  RefusalCode,
  SentChange,
} from '../../../../../src/agent/local/sync/core/types.ts'
import { WriteBatch } from '../../../../../src/agent/local/sync/core/writes.ts'
import { aNode } from '../../../../state/builders.ts'
import { aCheck, aService } from '../../builders.ts'

const node: CatalogChange = { kind: 'register-node', node: aNode() }
const web = { kind: 'register', service: aService('web'), checks: [] } as const
const many = Array.from({ length: 200 }, () => web)
const [alive, disk] = [aCheck('alive', { serviceId: 'web' }), aCheck('disk')]
const diskIs = (status: 'passing' | 'critical'): CatalogChange => ({
  kind: 'register',
  service: undefined,
  checks: [aCheck('new-disk', { status })],
})

/** Answers the requests in order. The reason of a refusal is the number of its request. */
function send(
  changes: readonly CatalogChange[],
  answers: readonly (RefusalCode | undefined)[],
  more: Partial<SentChange> = {},
) {
  const known: KnownContents = {
    node: undefined,
    services: new Map([['web', web.service]]),
    checks: new Map([alive, disk].map((check) => [check.id, check])),
  }
  const ids: number[] = []
  const decided: (string | undefined)[] = []
  const batch = new WriteBatch(
    {
      known,
      ticket: 'ticket',
      emit: (effect) => effect.kind === 'write' && ids.push(effect.id),
      onDecided: (_, refusal) => decided.push(refusal?.reason),
    },
    changes.map((change) => ({ change, token: 'own', ...more })),
  )
  for (const [at, code] of answers.entries())
    batch.finish(ids[at] as number, code && { code, reason: String(at) })
  return { batch, known, decided, requests: ids.length }
}

test.each<[string, CatalogChange[], (RefusalCode | undefined)[], number]>([
  ['64 writes are in flight at a time', many, [], 64],
  ['they wait for the node', [node, ...many], [], 1],
  ['they follow the node', [node, ...many], [undefined], 65],
  ['services wait for a critical node check', [node, ...many, diskIs('critical')], [undefined], 2],
  ['they follow it', [diskIs('critical'), ...many], [undefined], 65],
  ['they follow its denial', [diskIs('critical'), ...many], ['bad-token'], 65],
  ['they follow its failure', [diskIs('critical'), ...many], ['failed'], 65],
  ['they wait for no passing one', [diskIs('passing'), ...many], [], 64],
  [
    'results do not wait for it',
    [diskIs('critical'), { ...web, service: undefined, checks: [alive] }],
    [],
    2,
  ],
  ['none follows a node that failed', [node, ...many], ['failed'], 1],
  ['one failure stops nothing', many, ['failed'], 65],
  ['one failure after the node stops nothing', [node, ...many], [undefined, 'failed'], 66],
  ['none follows 64 failures', many, Array.from({ length: 64 }, () => 'failed'), 127],
  ['none follows a void ticket', many, ['failed', 'void-ticket'], 65],
])('%s', (_, changes, answers, requests) => {
  expect(send(changes, answers).requests).toBe(requests)
})

test('only an accepted service or check shows that health reaches the catalog', () => {
  const isAnswered = (first: CatalogChange) =>
    send([first, web], [undefined, 'failed']).batch.outcome?.isAnswered
  expect([node, web].map(isAnswered)).toEqual([false, true])
})

const failing = { ...alive, status: 'critical' } as const
const result = { ...web, service: undefined, checks: [failing] }

test.each<[RefusalCode, CatalogChange]>([
  ['absent', result],
  ['conflict', result],
  ['conflict', web],
  ['failed', web],
])('a registration that ends as %s has failed, and has no other form (%#)', (code, change) => {
  expect(send([change], [code]).batch.outcome?.refusal?.code).toBe(code)
})

test.each<[string, CatalogChange, RefusalCode | undefined, string | undefined]>([
  ['is done if it has only results', result, undefined, undefined],
  ['keeps its first denial if they are denied too', result, 'forbidden', '0'],
  ['keeps its first denial if it has a service', { ...web, checks: [failing] }, undefined, '0'],
  [
    'keeps its first denial if it has a new check',
    { ...result, checks: [failing, aCheck('new')] },
    undefined,
    '0',
  ],
])("a change whose results go with the agent's token %s", (_, change, last, reason) => {
  const { decided, known } = send([change], ['bad-token', 'forbidden', last], { formerToken: 'former' })
  expect([decided, known.checks.has('new')]).toEqual([[reason], false])
})

test('a removed service takes only its own checks with it', () => {
  const { known } = send([{ kind: 'deregister-service', id: 'web' }], [undefined])
  expect([...known.services.keys(), ...known.checks.keys()]).toEqual(['disk'])
})
