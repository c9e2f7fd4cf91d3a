/** `services share` on a real agent: addresses in the cluster's domain, and runs in parallel. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith } from '../../cli/fake-environment.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { DnsClient } from '../../support/dns-client.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { becomes, create } from '../namespaces/world.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'prod1', [
  '-dev',
  `-hcl=namespace_listeners = [{ namespace = "dev", http = "${net}.1:8510" }]`,
])
const late = new AgentProcess(`${net}.2`, 'late', ['-dev', '-server=false', `-join=${net}.1`])

const share = (name: string, more = '-from=default -to=dev', port = 8500) =>
  runWith(`services share -name=${name} ${more}`.split(' '), {
    environment: { CONSUL_HTTP_ADDR: `${agent.host}:${port}` },
  })

const register = (Name: string, Address: string, { ID = Name, namespace = 'default' } = {}) =>
  agent.put(`/ns/${namespace}/v1/agent/service/register`, { ID, Name, Address, Port: 80 })

const external = (namespace: string, Node: string) =>
  agent.put(`/ns/${namespace}/v1/catalog/register`, { Node, Address: '192.0.2.1' })

const addressesInDev = async (name: string) =>
  (await agent.get<{ ServiceAddress: string }[]>(`/ns/dev/v1/catalog/service/${name}`)).map(
    (row) => row.ServiceAddress,
  )

beforeAll(async () => {
  await agent.start()
  await create(agent, 'dev')
})
afterAll(() => Promise.all([agent.kill(), late.kill()]))

test.each([
  ['short', 'prod1.node.consul'],
  ['long', 'prod1.node.dc1.consul'],
])("the %s name of an agent's node stays, and resolves in dev", async (name, address) => {
  await register(name, address)
  const { code, stderr } = await share(name)
  expect([code, stderr.includes('Warning'), await addressesInDev(name)]).toEqual([0, false, [address]])
  const { answers } = await new DnsClient(agent.host).ask({
    name: `${name}.service.dev.ns.consul`,
    type: 'A',
  })
  expect(answers.at(-1)?.data).toBe(agent.host)
})

test('an address that does not resolve in dev gets a warning, until it does', async () => {
  await register('mail', 'blue.smtp.service.consul')
  expect(await share('mail')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("'services export -namespace=default -name=smtp -consumer-peers=ns-dev'"),
  })
  await register('smtp', '192.0.2.25')
  await share('smtp')
  expect(await share('mail')).toMatchObject({ code: 0, stderr: '' })
})

test('a skipped instance gets a warning with its cause', async () => {
  await register('mixed', '192.0.2.2')
  await register('mixed', 'q.query.consul', { ID: 'skipped' })
  expect(await share('mixed')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('1 instance skipped, the first because its address q.query.consul'),
  })
})

test("an address follows a node that becomes an agent, and never leads to dev's external namesake", async () => {
  const rewritten = ['late.node.dev.ns.ns-default.peer.consul']
  await register('proxied', 'late.node.consul')
  expect((await share('proxied')).stderr).toContain('late.node, which does not resolve in dev')
  expect(await addressesInDev('proxied')).toEqual(rewritten)
  await late.start()
  await becomes(() => addressesInDev('proxied'), ['late.node.consul'])
  await external('dev', 'late')
  await becomes(() => addressesInDev('proxied'), rewritten)
})

test.each([
  ['one direction', () => false],
  ['both directions', (at: number) => at % 2 === 1],
])('first shares in %s succeed in parallel', async (what, isReversed) => {
  const [one, other] = ['a', 'b'].map((side) => `${side}-${what.split(' ')[0]}`) as [string, string]
  for (const name of [one, other]) await create(agent, name)
  const runs = Array.from({ length: 6 }, (_, at) => ({
    name: `s${at}`,
    from: isReversed(at) ? other : one,
    to: isReversed(at) ? one : other,
  }))
  for (const { name, from } of runs) await register(name, '192.0.2.3', { namespace: from })
  const outcomes = await Promise.all(
    runs.map(({ name, from, to }) => share(name, `-from=${from} -to=${to} -listed`)),
  )
  expect(outcomes.filter(({ code }) => code !== 0)).toEqual([])
  for (const namespace of [one, other].filter((each) => runs.some(({ to }) => to === each)))
    expect(Object.keys(await agent.get<object>(`/ns/${namespace}/v1/catalog/services`))).toEqual(
      runs.map(({ name }) => name),
    )
})

test('a port for one namespace names the remedy', async () => {
  expect(await share('mail', undefined, 8510)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('ordinary port of a server'),
  })
})
