import { expect, onTestFinished, test } from 'vitest'
import { emptyReply } from '../../../src/api/replies.ts'
import { failure } from '../../../src/base/failure.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { Shutdown } from '../../../src/base/shutdown.ts'
import { NamespaceProbe } from '../../../src/namespaces/agent/probe.ts'
import { Views } from '../../../src/namespaces/agent/views.ts'
import { withNamespaceHeader } from '../../../src/namespaces/api/rules.ts'
import { apiRequest, replyOf } from '../../../src/ports/request.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const unknown = replyOf(failure('namespace.unknown', { name: 'dev' }))

/** A client agent with a registration in `dev`, whose sync there fails. */
async function agent() {
  const server = { reply: withNamespaceHeader('dev', emptyReply) }
  const probe = new NamespaceProbe(async () => server.reply)
  const local = { catalogSync: { isCutOff: () => true }, async syncAll() {} }
  const views = new Views({
    config: { dataDir: undefined, namespaceListeners: [] },
    tools: { clock: new ManualClock(), log: silentLogger },
    locals: {
      names: () => ['dev'],
      get: () => local,
      isInUse: () => true,
      opened: new Listeners(),
    } as never,
    probe,
    served: undefined,
    openScope: () => ({ shutdown: new Shutdown() }) as never,
  })
  await views.start(async () => ({}))
  onTestFinished(() => views.stop())
  return { server, probe, views }
}

test('a missing namespace does not pass for a broken link to the servers', async () => {
  const { server, probe, views } = await agent()
  expect(views.isCutOff()).toBe(true)
  server.reply = unknown
  await probe.check('dev')
  expect([views.isCutOff(), views.conditions()]).toMatchObject([false, [{ code: 'namespace-missing' }]])
})

test('a view survives an outage, and the refusal of another datacenter', async () => {
  const { server, probe, views } = await agent()
  const view = views.get('dev')
  await probe.bind('dev', async () => unknown)(apiRequest('GET', '/v1/kv/a?dc=west'))
  server.reply = replyOf(failure('raft.no-leader'))
  await probe.check('dev')
  expect(view?.lifetime.cancelled).toBe(false)
})
