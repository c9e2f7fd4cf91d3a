/** What a connection needs if it lasts for days. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { credentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { linkLimits } from '../../../src/agent/link/limits.ts'
import { AgentLink, LinkLost } from '../../../src/agent/link/index.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { SendNow } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { eventually } from '../../support/eventually.ts'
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

test('a new certificate of the agent during that attempt is not undone', async () => {
  const { address, service } = await serve(async () => reply(''))
  const link = newLink()
  await ask(link, address, requestFor('/'))
  service.askToReconnect()
  await ask(link, address, requestFor('/'))
  const reconnecting = link.reconnectIfAsked(address)
  link.renew()
  await reconnecting
  expect(link.connectionId(address)).toBeUndefined()
})

test.each([false, true])(
  'a stuck request ends a connection on which a stream still arrives; cancelled: %s',
  async (isCancelled) => {
    async function* confirmations() {
      for (;;) yield await setTimeout(10, Buffer.from('.'))
    }
    const { address } = await serve(async () => reply('', { stream: confirmations() }))
    const [host = '', port] = address.split(':')
    let isStuck = false
    const relay = createServer((near) => {
      const far = connect(Number(port), host).on('error', () => {})
      near.on('data', (bytes) => isStuck || far.write(bytes))
      near.on('error', () => {}).on('close', () => far.destroy())
      far.pipe(near)
    })
    await once(relay.listen(0, host), 'listening')
    onTestFinished(() => void relay.close())
    const relayed = `${host}:${(relay.address() as AddressInfo).port}`
    const link = newLink({ ...linkLimits, pingMs: 500, pingTimeoutMs: 1_000 })
    const { stream } = await ask(link, relayed, requestFor('/'))
    const reading = text(stream!).catch((error: unknown) => error)
    const arrivals = link.arrivalsFrom(relayed)
    await eventually('the stream flows', () => link.arrivalsFrom(relayed) > arrivals + 10)
    isStuck = true
    const request = requestFor('/stuck')
    link.request(relayed, request).catch(() => {})
    if (isCancelled) request.cancellation.cancel()
    expect(await reading).toBeInstanceOf(LinkLost)
  },
)
