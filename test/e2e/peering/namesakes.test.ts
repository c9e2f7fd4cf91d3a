/** What judges a local service ignores the imports of the same name, which would hide its failure. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith } from '../../cli/fake-environment.ts'
import { directoryOf } from '../../cli/kv/world.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { Receiver } from '../../support/receiver.ts'
import { becomes, create, send } from '../namespaces/world.ts'

const receiver = await Receiver.start()
const watch = `{ type = "health_changes", for = "0s", http_handler_config { path = "${receiver.origin}" } }`
const agent = new AgentProcess(`${await claimNet()}.1`, 's', ['-dev', `-hcl=watches = [${watch}]`])

/** `web` has namesakes among the imports, and `lone` has none. */
const services = ['web', 'lone']

const register = (namespace: string, Name: string, ID = Name) =>
  agent.put(`/ns/${namespace}/v1/agent/service/register`, {
    Name,
    ID,
    Check: { TTL: '1h', Status: 'passing' },
  })
const report = (verb: string) =>
  Promise.all(services.map((name) => agent.put(`/v1/agent/check/${verb}/service:${name}`)))
const healthyImports = async () =>
  (await agent.get<unknown[]>('/v1/health/service/web?peer=east&passing')).length

interface Message {
  readonly Event: string
  readonly Checks: readonly { readonly ServiceName: string }[]
}

const alertsOf = (name: string) =>
  receiver
    .bodies<Message>()
    .flatMap(({ Event, Checks }) => Checks.filter(({ ServiceName }) => ServiceName === name).map(() => Event))

const verify = (name: string, duration: string) =>
  runWith(
    ['kv', 'sync', `-verify=${duration}`, '-grace=1s', `-service=${name}`, directoryOf({ duration }), name],
    { environment: { CONSUL_HTTP_ADDR: `${agent.host}:8500` } },
  )

beforeAll(async () => {
  await agent.start()
  await create(agent, 'prod')
  for (const name of services) await register('default', name)
  for (const id of ['web', 'web-2', 'web-3']) await register('prod', 'web', id)
  const { json } = await send(agent, 'POST /ns/prod/v1/peering/token', { PeerName: 'west' })
  await send(agent, 'POST /v1/peering/establish', { PeerName: 'east', ...json })
  await agent.put('/ns/prod/v1/peering/west', { Exports: ['web'] })
  await becomes(healthyImports, 3)
})
afterAll(async () => {
  await agent.kill()
  receiver.stop()
})

test('a local outage rolls back keys, alerts, and enters the history as it does without imports', async () => {
  const syncs = services.map((name) => verify(name, '5m'))
  for (const name of services)
    await eventually(
      'the key is written',
      async () => (await send(agent, `GET /v1/kv/${name}/duration`)).json,
    )
  await report('fail')
  const rolledBack = { code: 4, stdout: expect.stringContaining('Rolled back') }
  expect(await Promise.all(syncs)).toMatchObject([rolledBack, rolledBack])
  await becomes(async () => services.map(alertsOf), [['failure'], ['failure']])

  await report('pass')
  const events = ['failure', 'recovery']
  await becomes(async () => services.map(alertsOf), [events, events])
  const [ofWeb, ofLone] = await Promise.all(
    services.map(async (name) => {
      const changes = await agent.get<{ Status: string }[]>(`/v1/health/history?service=${name}&states`)
      return changes.map(({ Status }) => Status)
    }),
  )
  expect(ofLone).toContain('critical')
  expect(ofWeb).toEqual(ofLone)
  expect(await healthyImports()).toBe(3)
})
