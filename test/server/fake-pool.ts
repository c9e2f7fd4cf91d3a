import { Listeners } from '../../src/base/listeners.ts'
import type { GossipPool, MemberEvent, PoolMember } from '../../src/gossip/index.ts'

export function serverMember(name: string, dc: string, more: Partial<PoolMember> = {}): PoolMember {
  const { tags, ...rest } = more
  return {
    name,
    host: `${name.split('.')[0]}-host`,
    port: 8301,
    status: 'alive',
    versions: [1, 5, 2, 2, 5, 4],
    ...rest,
    tags: { role: 'consul', id: `id of ${name}`, port: '8300', build: '1.22.0:', vsn: '2', dc, ...tags },
  }
}

/** A pool whose members are what the test says; we are the first. */
export class FakePool {
  members: PoolMember[]
  /** How often somebody went through them all. */
  listed = 0
  /** What was asked of it, in words. */
  readonly orders: string[] = []
  /** One-dimensional: milliseconds from us. */
  readonly places = new Map<string, number>()
  /** The members that answer no query. */
  readonly silent = new Set<string>()
  readonly rumors = new Map<string, 'present' | 'left'>()
  healthScore = 0
  hasWholePool = true
  readonly fetched = new Listeners()
  refusal: Error | undefined
  readonly #self: string | undefined
  readonly #listeners = new Set<(event: MemberEvent) => void>()

  constructor(...members: PoolMember[]) {
    this.members = members
    this.#self = members[0]?.name
  }

  tell(kind: MemberEvent['kind'], member: PoolMember): void {
    const others = this.members.filter(({ name }) => name !== member.name)
    this.members = kind === 'reap' ? others : [...others, member]
    for (const listener of this.#listeners) listener({ kind, member })
  }

  get pool(): GossipPool {
    const place = (ms: number) => ({ vec: [ms / 1_000], error: 0, adjustment: 0, height: 0 })
    const used: Partial<GossipPool> = {
      members: () => {
        this.listed++
        return this.members
      },
      whole: {
        isKnown: () => this.hasWholePool,
        onKnown: (listener) => this.fetched.add(listener),
        wait: async () => {},
      },
      member: (wanted) => this.members.find(({ name }) => name === wanted),
      rumors: () => this.rumors,
      stats: () => ({ health_score: String(this.healthScore) }),
      self: () => this.members.find(({ name }) => name === this.#self) as PoolMember,
      setTags: (tags) => this.tell('update', { ...(used.self as GossipPool['self'])(), tags }),
      fireEvent: ({ name }) => void this.orders.push(`fire ${name}`),
      query: async ({ directTo = [], nodes = directTo.map(({ name }) => name) }, listener) => {
        this.orders.push(`ask ${nodes.join(' ')}`)
        for (const from of nodes)
          if (!this.silent.has(from)) listener.onAnswer({ from, payload: Buffer.alloc(0) })
      },
      onEvent: (listener) => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
      join: async ([address = '']) => {
        this.orders.push(`join ${address}`)
        if (this.refusal) throw this.refusal
        return 1
      },
      forceLeave: async (name) => void this.orders.push(`force-leave ${name}`),
      coordinate: () => place(0),
      coordinateOf: (name) => (this.places.has(name) ? place(this.places.get(name) as number) : undefined),
    }
    return used as GossipPool
  }
}
