import { expect, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { leaveFormerNamespaces } from '../../../src/features/kubernetes/former-namespaces.ts'
import { asking } from '../../../src/features/kubernetes/registry.ts'
import { running, send } from './steps.ts'

/** The agent `a` has written to `default`. */
test.each([
  { agent: 'a', current: 'dev', isLocked: false, hasOther: false, left: undefined },
  { agent: 'a', current: 'dev', isLocked: true, hasOther: false, left: undefined },
  { agent: 'a', current: 'dev', isLocked: false, hasOther: true, left: ['db'] },
  { agent: 'b', current: 'dev', isLocked: false, hasOther: false, left: ['web-shop'] },
  { agent: 'a', current: 'default', isLocked: false, hasOther: false, left: ['web-shop'] },
])(
  'a starting agent removes only what it wrote last in another namespace: %j',
  async ({ agent, current, isLocked, hasOther, left }) => {
    const { world, agent: writer } = await running()
    await writer.stop()
    const ask = asking(world.api)
    if (isLocked) {
      const { ID } = JSON.parse(
        String((await ask('PUT /v1/session/create', { body: { Node: 'k8s', NodeChecks: [] } })).body),
      )
      await ask('PUT /v1/kv/{key}', {
        path: { key: 'proconsul/kubernetes/k8s/register' },
        query: { acquire: ID },
        body: '{"Agent":"a"}',
      })
      expect(world.holder()).toBe('a')
    }
    if (hasOther)
      await send(world, '/v1/catalog/register', {
        Node: 'k8s',
        SkipNodeUpdate: true,
        Service: { Service: 'db' },
      })
    const reports = { attempt: (_: string, work: Promise<void>) => work.then(() => true) }
    const parts = { api: world.api, clock: world.clock, reports, node: 'k8s', agent, agentDefault: current }
    await leaveFormerNamespaces(parts, new Cancellation())
    expect(
      world.registry.state
        .node('k8s')
        .run()
        .value?.services.map(({ name }) => name),
    ).toEqual(left)
  },
)
