import { expect, test } from 'vitest'
import { Authorizers } from '../../../../src/access/authorizers.ts'
import { Usage } from '../../../../src/access/usage.ts'
import { UsageReporter } from '../../../../src/features/acl/tokens/usage-reports.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { ApiRequest } from '../../../../src/ports/request.ts'
import { aToken } from '../../../state/builders.ts'
import { aclWorld } from '../../../support/acl-world.ts'
import { eventually } from '../../../support/eventually.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

test('servers learn what a client agent records in trial mode, also after an outage', async () => {
  const [onServer, onClient] = [new Usage(() => {}), new Usage(() => {})]
  const server = aclWorld({ usage: onServer })
  const secretHash = server.registry.hashOf('SECRET')
  server.registry.apply({ type: 'change-access', set: { tokens: [aToken({ secretHash })] }, remove: {} })
  const clock = new ManualClock()
  let isServerThere = false
  const ask = async ({ method, path, body, headers }: ApiRequest) => {
    if (!isServerThere) throw new Error('no server')
    return server.ask(`${method} ${path}`, body.toString(), headers['x-consul-token'])
  }
  const reporter = new UsageReporter({ usage: onClient, ask, clock, log: silentLogger })
  const authorizer = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text }).of([])
  const caller = { accessorId: 'token-1', authorizer }
  const callers = reporter.around({ of: () => caller })
  const end = reporter.start()

  await callers.of('SECRET')
  const { authorizer: observed } = onClient.observed(caller)
  for (const name of ['web-1', 'web-1']) observed.allows('agent', 'read', name)
  clock.advance(10_000)
  await eventually('the attempt is over', () => clock.pending === 1)
  expect(onServer.usesOf('token-1')).toEqual([])
  isServerThere = true
  await eventually('the server knows', () => {
    clock.advance(10_000)
    return onServer.usesOf('token-1').length > 0
  })
  expect(onServer.usesOf('token-1')).toEqual([
    { resource: 'agent', access: 'read', name: 'web-1', isBelow: false },
  ])
  expect(onClient.take()).toEqual([])
  end()
  expect(clock.pending).toBe(0)
})
