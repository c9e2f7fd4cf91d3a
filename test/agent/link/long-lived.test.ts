/** What a connection needs if it lasts for days. */
import { text } from 'node:stream/consumers'
import { credentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { AgentLink } from '../../../src/agent/link/index.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { SendNow } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { ask, newLink, patient, reply, requestFor, serve } from './link-world.ts'

test('a server with new certificates asks for a new connection, and pending requests stay on the old one', async () => {
  const { handler, next } = patient()
  const { address, service } = await serve(async (request) =>
    request.path === '/wait' ? handler(request) : reply(''),
  )
  const link = newLink()
  await ask(link, address, requestFor('/'))
  const [first, waiting] = [link.connectionId(address), link.request(address, requestFor('/wait'))]
  await link.reconnectIfAsked(address)
  expect(link.connectionId(address)).toBe(first)

  service.askToReconnect()
  await ask(link, address, requestFor('/'))
  await link.reconnectIfAsked(address)
  const second = link.connectionId(address)
  expect(second).not.toBe(first)
  ;(await next()).answer(reply('late'))
  expect((await waiting).body.toString()).toBe('late')
  await ask(link, address, requestFor('/'))
  await link.reconnectIfAsked(address)
  expect(link.connectionId(address)).toBe(second)
})

test('the old connection stays in use while no new one opens', async () => {
  const { address, service } = await serve(async () => reply('ok'))
  const tls = { channel: credentials.createSsl(), options: { 'grpc.ssl_target_name_override': 'server' } }
  let isRefused = false
  const to: typeof plainText.to = (target) => (isRefused ? tls : plainText.to(target))
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: { to } })
  onTestFinished(() => link.close())
  await ask(link, address, requestFor('/'))
  const first = link.connectionId(address)
  service.askToReconnect()
  await ask(link, address, requestFor('/'))
  isRefused = true
  await link.reconnectIfAsked(address)
  expect((await link.request(address, requestFor('/'))).status).toBe(200)
  expect(link.connectionId(address)).toBe(first)
  isRefused = false
  await link.reconnectIfAsked(address)
  expect(link.connectionId(address)).not.toBe(first)
})

test('chunks on the short path keep their order, and respect the window', async () => {
  const waiting = Promise.withResolvers<void>()
  const resumed = Promise.withResolvers<void>()
  async function* source() {
    yield Buffer.from('first ')
    waiting.resolve()
    await resumed.promise
    yield Buffer.from(' last')
  }
  let sendNow: SendNow = () => true
  const { address } = await serve(async () =>
    reply('', { stream: source(), onShortPath: (send) => (sendNow = send) }),
  )
  const { stream } = await ask(newLink(), address, requestFor('/'))
  expect(sendNow(Buffer.from('before the grant'))).toBe(false)
  const whole = text(stream!)
  await waiting.promise
  expect([sendNow(Buffer.from('short')), sendNow(Buffer.alloc(5_000_000))]).toEqual([true, false])
  resumed.resolve()
  expect(await whole).toBe('first short last')
})
