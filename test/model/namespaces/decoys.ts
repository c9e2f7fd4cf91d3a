/** Records in `default` with the names that the plans use. They must keep their bytes and indexes, and wake nobody. */
import { setMaxListeners } from 'node:events'
import { eventually } from '../../support/eventually.ts'
import type { Names } from '../registry/names.ts'
import { json, send, type Reply } from '../run/http.ts'
import { services } from '../spec/world.ts'

const waitMs = 600_000
const indexOf = ({ headers }: Reply): string => String(headers['x-consul-index'])

export class Decoys {
  readonly #names: Names
  /** By target. */
  readonly #known = new Map<string, Reply>()
  #waiting: AbortController | undefined
  #woken: string | undefined

  constructor(names: Names) {
    this.#names = names
  }

  async plant(): Promise<void> {
    const names = this.#names
    const write = <T>(line: string, body: unknown): Promise<T> =>
      json(names.site.address('b'), line, { body })
    const [Node, Address] = [names.node('catalog'), names.site.address('catalog')]
    const targets = ['kv/?recurse', 'session/list?', 'query?', 'catalog/overrides?', 'catalog/services?']
    for (const Service of services.map((service) => names.real(service))) {
      const instance = { ID: `${Service}-1`, Port: 9_000, Tags: ['blue', 'decoy'] }
      const check = { CheckID: `service:${instance.ID}`, Name: 'decoy', Status: 'passing' }
      await write('PUT /v1/agent/service/register', {
        ...instance,
        Name: Service,
        Check: { ...check, TTL: '24h' },
      })
      const records = {
        Address,
        Service: { ...instance, Service },
        Check: { ...check, ServiceID: instance.ID },
      }
      for (const node of [Node, names.node('txn')])
        await write('PUT /v1/catalog/register', { Node: node, ...records })
      await write('PUT /v1/catalog/override', { Node, ServiceID: instance.ID, Weights: { Passing: 7 } })
      await write('POST /v1/query', { Name: `${Service}-any`, Service: { Service } })
      await eventually('the agent has published its decoy', async () => {
        const checks = await json<unknown[]>(names.site.address('s1'), `GET /v1/health/checks/${Service}`)
        return checks.length === 3
      })
      targets.push(`catalog/service/${Service}?`, `health/checks/${Service}?`)
    }
    const { ID } = await write<{ ID: string }>('PUT /v1/session/create', {
      Node,
      NodeChecks: [],
      Checks: [`service:${names.real('web-1')}`],
    })
    await write(`PUT /v1/kv/${names.real('/x')}?acquire=${ID}`, 'decoy')
    await write(`PUT /v1/kv/${names.real('/y')}`, 'decoy')
    for (const target of targets) this.#known.set(target, await this.#read(target))
    this.#watch()
  }

  /** Before a step that concerns `default` too. That may end a blocking query and raise its index, but not those of the records. */
  pause(): void {
    this.#waiting?.abort()
    this.#waiting = undefined
  }

  /** The first difference. It ends a pause. */
  async fault(): Promise<string | undefined> {
    for (const [target, known] of this.#known) {
      const reply = await this.#read(target)
      if (reply.status !== 200 || reply.text !== known.text)
        return `have ${reply.text} instead of ${known.text} at ${target}`
      if (this.#waiting && indexOf(reply) !== indexOf(known))
        return `have the index ${indexOf(reply)} instead of ${indexOf(known)} at ${target}`
      this.#known.set(target, reply)
    }
    if (!this.#waiting) this.#watch()
    return this.#woken
  }

  #read(target: string): Promise<Reply> {
    return send(this.#names.site.address('s1'), `GET /v1/${target}`)
  }

  #watch(): void {
    const { signal } = (this.#waiting = new AbortController())
    setMaxListeners(0, signal)
    const wait = async (agent: 's1' | 'a', target: string): Promise<void> => {
      const untilMs = performance.now() + waitMs
      const line = `GET /v1/${target}&wait=${waitMs}ms`
      const end = await send(this.#names.site.address(agent), line, { signal }).then(
        ({ status }) => status,
        String,
      )
      if (signal.aborted) return
      if (performance.now() >= untilMs) return wait(agent, target)
      this.#woken ??= `wake ${target} at ${agent}, with ${end}`
    }
    for (const [target, reply] of this.#known) {
      void wait('s1', `${target}&index=${indexOf(reply)}`)
      void wait('a', `${target}&cached&index=${indexOf(reply)}`)
    }
  }
}
