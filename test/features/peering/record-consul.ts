/**
 * Records what a real Consul sends to a dialer, for `consul-messages.test.ts`. It needs an empty Consul server of 1.14 or newer:
 *
 *     consul agent -dev -grpc-tls-port=8503 &
 *     node test/features/peering/record-consul.ts http://127.0.0.1:8500
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { dial } from '../../../src/net/dial/connect.ts'
import { parseAddress, type Address } from '../../../src/base/address.ts'
import { decodeToken } from '../../../src/features/peering/core/token.ts'
import { Channel, messageBytesMax } from '../../../src/features/peering/protocol/channel.ts'
import { decode, encode, methods, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { openCall } from '../../../src/features/peering/transport/grpc.ts'

const [, , consul = ''] = process.argv
const ask = async (method: string, path: string, body?: object): Promise<string> =>
  (await fetch(`${consul}/v1/${path}`, { method, ...(body && { body: JSON.stringify(body) }) })).text()

const { PeeringToken } = JSON.parse(await ask('POST', 'peering/token', { PeerName: 'us' })) as {
  PeeringToken: string
}
const { addresses, serverName, roots, peerId, secret } = decodeToken(PeeringToken)

async function call(method: string): Promise<Channel> {
  const socket = await dial(parseAddress(addresses[0] ?? '', 0) as Address)
  return new Channel(await openCall(socket, { serverName, roots, method }, AbortSignal.timeout(5_000)))
}

const exchange = await call(methods.exchange)
exchange.send(encode('SecretRequest', { peerId, tokenSecret: secret }))
exchange.call.stream.end()
const { streamSecret = '' } = decode('SecretReply', await exchange.receive(messageBytesMax))

const stream = await call(methods.stream)
stream.send(encode('Frame', { open: { peerId, streamSecret } }))
for (const type of Object.values(resourceTypes)) stream.send(encode('Frame', { request: { peerId, type } }))

const exporting = (...names: string[]) =>
  ask('PUT', 'config', {
    Kind: 'exported-services',
    Name: 'default',
    Services: names.map((Name) => ({ Name, Consumers: [{ Peer: 'us' }] })),
  })
const register = (ID: string, Name: string, more: object = {}) =>
  ask('PUT', 'agent/service/register', {
    ID,
    Name,
    Port: 80,
    Check: { TTL: '1h', Status: 'passing' },
    ...more,
  })

const steps: Readonly<Record<string, () => Promise<unknown>>> = {
  async export() {
    const fields = {
      Address: '10.0.0.7',
      Tags: ['v1'],
      Meta: { a: '1', b: '2' },
      Weights: { Passing: 3, Warning: 2 },
    }
    await register('web-1', 'web', fields)
    await register('web-2', 'web')
    await register('db-1', 'db', { Connect: { SidecarService: {} } })
    await exporting('web', 'db', 'absent')
  },
  maintenance: () => ask('PUT', 'agent/service/maintenance/web-2?enable=true'),
  deregister: () => ask('PUT', 'agent/service/deregister/web-1'),
  withdraw: () => exporting('web'),
  delete: () => ask('DELETE', 'peering/us'),
}

const frames: string[] = []
const read = async (): Promise<void> => {
  for (;;) frames.push((await stream.receive(messageBytesMax)).toString('base64'))
}
read().catch(() => {})
const recorded: Record<string, string[]> = {}
for (const [name, step] of Object.entries(steps)) {
  await step()
  // Nothing marks the end of what a step sends.
  await sleep(3_000)
  recorded[name] = frames.splice(0)
}
const file = join(import.meta.dirname, 'testdata/consul-1.22.5.json')
writeFileSync(file, `${JSON.stringify({ token: PeeringToken, steps: recorded }, undefined, 2)}\n`)
process.exit(0)
