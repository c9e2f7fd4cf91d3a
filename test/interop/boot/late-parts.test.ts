/** A server and a client agent lose their power, and start again while a part of their hosts is missing. Needs root. */
import { setTimeout as pause } from 'node:timers/promises'
import { expect, test, type TestContext } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { lateMs, lateParts, type LatePart, type Outcome } from './late-parts.ts'
import { Site, type BootHost, type Product } from './site.ts'

interface Instance {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Checks: readonly { readonly Status: string }[]
}

/** Twice the interval of Consul's attempts to join. */
const consulGivesUpMs = 70_000

class Pair {
  readonly server: BootHost
  readonly client: BootHost
  readonly part: LatePart

  constructor([server, client]: BootHost[], part: LatePart) {
    this.server = server!
    this.client = client!
    this.part = part
  }

  get hosts(): BootHost[] {
    return [this.server, this.client]
  }

  configure(): void {
    for (const host of this.hosts) {
      const role =
        host === this.server ? { server: true, bootstrap_expect: 1 } : { retry_join: ['server.test'] }
      const settings = JSON.parse(JSON.stringify(this.part.settings ?? {}).replace('OWN', host.address))
      host.configure({ ...role, ...settings, services: [{ name: `${host.name}-file`, port: 80 }] })
    }
  }

  async writeData(): Promise<void> {
    const Check = { TCP: 'db.test:53', Interval: '1s' }
    await eventually('a key is written', () => this.client.ask('PUT', '/v1/kv/kept', 'before'))
    await this.client.ask('PUT', '/v1/agent/service/register', { Name: 'web', Port: 80, Check })
  }

  /** Fails unless both agents have their real names and addresses, and all their data. */
  readonly expectRight = async (): Promise<true> => {
    const { server, client, part } = this
    const services = ['server-file', 'client-file', 'web', ...(part.services ?? [])]
    for (const service of services) {
      const { name, address } = service === 'server-file' ? server : client
      const found = await client.ask<Instance[]>('GET', `/v1/health/service/${service}`)
      expect(found.map(({ Node }) => `${service} ${Node.Node} ${Node.Address}`)).toEqual([
        `${service} ${name} ${address}`,
      ])
      expect(found[0]!.Checks.filter(({ Status }) => Status !== 'passing')).toEqual([])
    }
    expect(await client.ask('GET', '/v1/status/peers')).toEqual([`${server.address}:8300`])
    expect(await client.ask('GET', '/v1/kv/kept')).toMatchObject([{ Value: btoa('before') }])
    expect(await client.ask('PUT', '/v1/kv/new', 'after')).toBe(true)
    expect(await client.dig('web.service.consul', part.dnsAt)).toBe(client.address)
    return true
  }

  async hasCondition(code: string): Promise<boolean> {
    const answers = await Promise.allSettled(this.hosts.map((host) => host.ask('GET', '/v1/agent/self')))
    return answers.some((each) => each.status === 'fulfilled' && JSON.stringify(each.value).includes(code))
  }

  /** Waits until the agents are right, or have reported that they are not. */
  async outcome(product: Product): Promise<Outcome> {
    const { condition } = this.part
    if (product === 'proconsul' && condition) {
      await eventually(`an agent raises ${condition}`, () => this.hasCondition(condition))
      return 'reports'
    }
    if (product === 'proconsul') await eventually('the agents are right', this.expectRight)
    else if (!(await eventually('right', this.expectRight, consulGivesUpMs).catch(() => false)))
      return 'stays wrong'
    return this.hosts.some(({ exits }) => exits > 0) ? 'exits' : 'recovers'
  }
}

async function bootWithout(part: LatePart, product: Product, context: TestContext): Promise<void> {
  const site = new Site(product)
  context.onTestFailed(() => console.log(site.logs))
  context.onTestFinished(() => site.close())
  const pair = new Pair(await site.open(['server', 'client']), part)
  const { server, client, hosts } = pair
  context.onTestFinished(async () => {
    for (const host of hosts) await part.cleanUp?.(host)
  })
  for (const host of hosts) await part.prepare?.(host)
  pair.configure()
  for (const host of hosts) host.boot()
  await pair.writeData()
  await eventually('the first start works', pair.expectRight)

  await client.stop(part.leaves ? 'TERM' : 'KILL')
  await server.stop()
  for (const host of hosts) await part.remove(host)
  for (const host of hosts) host.boot()
  // The delay is the scenario, and no wait for an event.
  await pause(lateMs)
  if (product === 'proconsul') await eventually('the cause is logged', () => part.cause.test(site.logs))
  for (const host of hosts) await part.arrive(host)

  const outcome = await pair.outcome(product)
  expect(outcome).toBe(part[product])
  if (outcome === 'recovers' || outcome === 'exits') {
    // Nothing was wrong in between either.
    if (product === 'proconsul') expect(site.logs).not.toMatch(/(?:127\.0\.0\.1|172\.17\.0\.1):830[01]/)
    return
  }
  for (const host of hosts) await host.stop()
  for (const host of hosts) host.boot()
  if (product === 'consul') return
  await eventually('a restart makes the agents right', pair.expectRight)
  expect(await pair.hasCondition(part.condition!)).toBe(false)
}

test.concurrent.for(lateParts)('Proconsul $proconsul without $name', { timeout: 400_000 }, (part, context) =>
  bootWithout(part, 'proconsul', context),
)

test.concurrent.for(lateParts.filter(({ consul }) => consul))(
  'Consul $consul without $name',
  { tags: 'full', timeout: 400_000 },
  (part, context) => bootWithout(part, 'consul', context),
)
