/** An agent whose answers a test sets, with blocking queries. */
import type { ApiHandler, ApiReply, ApiRequest } from '../../../../src/ports/request.ts'

export const trustDomain = '11111111-2222-3333-4444-555555555555.consul'

interface Stored {
  readonly status: number
  readonly json: unknown
  readonly index: number
  readonly headers: Readonly<Record<string, string>>
}

export class FakeAgent {
  /** The targets of all requests so far, without `stale`, `index`, `hash` and `wait`. */
  readonly asked: string[] = []
  readonly #answers = new Map<string, Stored>()
  readonly #waiting = new Set<() => void>()
  #index = 0
  #isDown = false

  /** Requests that have no answer yet. A target that was never set has none. */
  get open(): number {
    return this.#waiting.size
  }

  /** `isSilent`: only new requests get it, as with a token that was revoked. */
  set(target: string, json: unknown, { status = 200, headers = {}, isSilent = false } = {}): void {
    const index = (isSilent ? this.#answers.get(target)?.index : undefined) ?? ++this.#index
    this.#answers.set(target, { status, json, index, headers })
    for (const check of this.#waiting) check()
  }

  setDown(isDown: boolean): void {
    this.#isDown = isDown
    for (const check of this.#waiting) check()
  }

  readonly handler: ApiHandler = (request) => {
    const query = new URLSearchParams(request.query)
    const known = query.get('index') ?? query.get('hash')
    for (const name of ['stale', 'index', 'hash', 'wait']) query.delete(name)
    const target = `${request.path}${query.size > 0 ? `?${decodeURIComponent(query.toString())}` : ''}`
    this.asked.push(target)
    return new Promise((resolve) => {
      const end = (reply: ApiReply): void => {
        this.#waiting.delete(check)
        setImmediate(resolve, reply)
      }
      const check = (): void => {
        const stored = this.#answers.get(target)
        if (this.#isDown) end(failure(500, 'no servers'))
        else if (stored && String(stored.index) !== known) end(replyOf(stored, request))
      }
      this.#waiting.add(check)
      request.cancellation.onCancel(() => end(failure(499, 'cancelled')))
      check()
    })
  }
}

const failure = (status: number, text: string): ApiReply => ({ status, headers: {}, body: Buffer.from(text) })

function replyOf({ status, json, index, headers }: Stored, { path }: ApiRequest): ApiReply {
  const name = path.startsWith('/v1/agent/service/') ? 'X-Consul-Contenthash' : 'X-Consul-Index'
  const text = status === 403 ? String(json) : JSON.stringify(json)
  return { status, headers: { [name]: String(index), ...headers }, body: Buffer.from(text) }
}

export interface TargetWish {
  readonly service: string
  readonly datacenter?: string
  readonly subset?: { readonly Filter?: string; readonly OnlyPassing?: boolean }
}

export const idOf = ({ service, datacenter = 'dc1', subset }: TargetWish): string =>
  `${subset ? 'part.' : ''}${service}.default.default.${datacenter}`

/** A chain with one resolver. Further targets are its failover. */
export function chainJson(name: string, ...targets: readonly TargetWish[]): object {
  const [Target, ...Targets] = targets.map(idOf)
  const entries = targets.map((wish) => {
    const { service: Service, datacenter: Datacenter = 'dc1', subset: Subset } = wish
    const Name = `${Subset ? 'part.' : ''}${Service}.default.${Datacenter}.internal.${trustDomain}`
    return [idOf(wish), { ID: idOf(wish), Service, Datacenter, Subset, SNI: Name, Name }] as const
  })
  const Resolver = { Target, ConnectTimeout: '5s', ...(Targets.length > 0 && { Failover: { Targets } }) }
  const Nodes = { start: { Type: 'resolver', Resolver } }
  const chain = { ServiceName: name, Datacenter: 'dc1', Protocol: 'tcp', StartNode: 'start', Nodes }
  return { Chain: { ...chain, Targets: Object.fromEntries(entries) } }
}

export function rowJson(Port: number, Status = 'passing', service: object = {}) {
  return {
    Node: { Node: 'host', Address: '10.0.0.1', TaggedAddresses: { wan: '192.0.2.1' } },
    Service: { ID: `instance-${Port}`, Address: '', Port, Weights: { Passing: 3, Warning: 1 }, ...service },
    Checks: [{ Status }],
  }
}
