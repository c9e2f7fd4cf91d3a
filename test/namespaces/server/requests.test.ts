import { expect, test } from 'vitest'
import { jsonReply } from '../../../src/api/replies.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { inItsNamespace } from '../../../src/namespaces/server/requests.ts'
import type { ClassifiedHandler } from '../../../src/ports/route.ts'
import { Log } from '../log.ts'
import { selectedRequestOf } from '../request.ts'

function server() {
  const served = new Map<string, object>()
  const add = (name: string, handler: ClassifiedHandler = async () => jsonReply(name)) => {
    const lifetime = new Cancellation()
    served.set(name, { lifetime, opened: Promise.resolve({ handler }) })
    return () => (served.delete(name), lifetime.cancel())
  }
  const root = { async readBarrier() {} }
  const handle = inItsNamespace({ root, get: (name: string) => served.get(name) } as never, async () =>
    jsonReply('default'),
  )
  const outcome = async (line: string) => {
    const reply = await handle(selectedRequestOf(line))
    return codeOf(reply) ?? JSON.parse(reply.body.toString())
  }
  return { add, root, outcome }
}

test.each([
  ['GET /v1/kv/a', 'default'],
  ['GET /ns/dev/v1/kv/a', 'dev'],
  ['GET /ns/dev/v1/status/leader', 'default'],
  ['GET /ns/typo/v1/kv/a?stale', 'namespace.unknown'],
  ['GET /ns/Dev/v1/kv/a', 'api.bad-request'],
  ['PUT /ns/dev/v1/config', 'namespace.unsupported'],
  ['PUT /v1/snapshot?ns=dev', 'namespace.unsupported'],
  ['PUT /v1/snapshot?ns=stray', 'default'],
])('%s gives %s', async (line, expected) => {
  const { add, outcome } = server()
  add('dev')
  expect(await outcome(line)).toBe(expected)
})

test('a server that is behind does not deny a namespace', async () => {
  const { add, root, outcome } = server()
  root.readBarrier = () => Promise.reject(failure('raft.no-leader'))
  expect(await outcome('GET /ns/dev/v1/kv/a?stale')).toBe('raft.no-leader')
  root.readBarrier = async () => void add('dev')
  expect(await outcome('GET /ns/dev/v1/kv/a?stale')).toBe('dev')
})

test.each([
  ['GET', 'dev'],
  ['PUT', 'predecessor'],
])('if the namespace is replaced during a %s, the answer is from %s', async (method, expected) => {
  const { add, outcome } = server()
  const remove: () => void = add('dev', async () => (remove(), add('dev'), jsonReply('predecessor')))
  expect(await outcome(`${method} /ns/dev/v1/kv/a`)).toBe(expected)
})

test('a restore refuses the name of a deleted namespace that its backup has, even with force', () => {
  const log = new Log('dev', 'prod')
  const backup = log.snapshot()
  log.delete('dev')
  expect(() => log.adopt(backup, true, ['dev'])).toThrow('replaces all namespaces, not only "dev"')
  log.restore(log.adopt(backup, false, ['stray']))
  expect([...log.stores.others.keys()]).toEqual(['dev', 'prod'])
})
