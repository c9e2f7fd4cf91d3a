/** What protects the two endpoints of OIDC, which anybody can call. */
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { startListener } from '../../../src/api/http/listener.ts'
import { jsonReply } from '../../../src/api/replies.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { Callbacks, waitingMax } from '../../../src/features/acl/login/oidc/callbacks.ts'
import { requireAllowedRedirect } from '../../../src/features/acl/login/oidc/redirects.ts'
import { socketHeader, type ClassifiedHandler } from '../../../src/ports/route.ts'
import { routes } from '../../support/routes.ts'

const redirect = 'http://localhost:8550/oidc/callback'

test.each([
  ['http://localhost:9/oidc/callback', true],
  ['http://localhost/oidc/callback', true],
  ['https://ui.example/cb', true],
  ['https://ui.example:8/cb', false],
  ['https://ui.example/cb/', false],
  ['https://localhost:8550/oidc/callback', false],
  ['http://localhost:8550@ui.example/oidc/callback', false],
  ['http://localhost:8550/oidc/callback?next=a', false],
  ['http://localhost:99999/oidc/callback', false],
])('a redirect address must be listed, with any port on the own host: %s', (address, isAllowed) => {
  const check = expect(() => requireAllowedRedirect(address, [redirect, 'https://ui.example/cb']))
  if (isAllowed) check.not.toThrow()
  else check.toThrow('unauthorized redirect_uri')
})

test('one caller can neither keep others out nor end their logins', async () => {
  const callbacks = new Callbacks()
  const from = (address: string) => ({ address, cancellation: new Cancellation() })
  const [flooder, answer] = [from('10.0.0.66'), Promise.withResolvers<string>()]
  const wait = (signal: AbortSignal) =>
    Promise.race([answer.promise, once(signal, 'abort').then(() => signal.throwIfAborted())])
  const slow = callbacks.once('slow', from('10.0.0.1'), wait)
  const flood = Array.from({ length: waitingMax + 9 }, (_, at) =>
    callbacks.once(`${at}`, flooder, wait).catch(String),
  )
  const late = callbacks.once('late', from('10.0.0.2'), wait)
  expect(await flood[10]).toContain('your address has the most')
  answer.resolve('done')
  expect([await slow, await late, (await Promise.all(flood)).indexOf('done')]).toEqual(['done', 'done', 11])
})

test('a caller cannot choose the address for which its callback counts', async () => {
  const handler: ClassifiedHandler = async ({ headers }) => jsonReply(headers)
  const listener = await startListener({ routes, handler }, { host: '127.0.0.1', port: 0 })
  onTestFinished(() => listener.stop())
  const response = await fetch(`http://127.0.0.1:${listener.address.port}/v1/acl/oidc/callback`, {
    method: 'POST',
    headers: { [socketHeader]: '10.0.0.1', 'x-forwarded-for': '10.0.0.1' },
  })
  expect(await response.json()).toHaveProperty(socketHeader, '127.0.0.1')
})
