/** A program that keeps writing keys through changing agents. */
import { Dice } from '../../model/run/dice.ts'
import type { Host } from '../cluster/host.ts'
import { describeReply, hadNoEffect, jsonOf, type Reply } from '../cluster/http.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'
import { Fact } from '../truth/fact.ts'
import { Availability } from './availability.ts'

/** `k/constant` is written only once. */
export const keyNames = ['k/constant', 'k/1', 'k/2', 'k/deep/3'] as const
export type KeyName = (typeof keyNames)[number]

/** Each value begins with the number of its write. */
export const versionOf = (value: Buffer): number => Number.parseInt(value.toString('latin1', 0, 12))

export class Keys {
  /** The number of the write whose value a key has. */
  readonly facts: ReadonlyMap<KeyName, Fact<number | 'absent'>>
  readonly #run: Run
  readonly #dice: Dice
  readonly #retrying = new Set<Host>()
  #writes = 0
  #creations = 0

  constructor(run: Run) {
    this.#run = run
    this.#dice = new Dice(run.seed + 2)
    this.facts = new Map(keyNames.map((key) => [key, new Fact<number | 'absent'>(run.world, 'absent')]))
  }

  async setUp(): Promise<void> {
    for (const [key, fact] of this.facts) {
      await this.#run.cluster.insist(`PUT /v1/kv/${key}`, { body: '0' })
      fact.assume([0])
    }
    this.#run.every(this.#run.settings.writeEveryMs, () => void this.#write(this.#dice.pick([10, 10, 3_000])))
  }

  /** Resolves while these writes are still on their way, so that a fault can hit them anywhere. */
  startWrites(): Promise<void> {
    const { cluster, settings, world, creations, impatient, removals, store } = this.#run
    for (const host of cluster.hosts)
      void Promise.all([this.create(host), creations.create(host), impatient.write(host)])
    for (const server of cluster.servers) void removals.replace(server)
    store.work(this.#dice.some(cluster.hosts, 3))
    return world.sleep(Math.random() * (1 + 6 * settings.latencyMs))
  }

  /** Nobody else writes this key, so only a repetition of the request can find that it exists. */
  async create(host: Host): Promise<void> {
    const key = `once/${++this.#creations}`
    const reply = await host.ask(`PUT /v1/kv/${key}?cas=0`, { token: secrets.programs, timeoutMs: 60_000 })
    if (reply.status === 200 && !jsonOf<boolean>(reply))
      this.#run.fail('once', `at ${host.name}, creating the new key ${key} fails because it exists`)
  }

  async writeMany(count: number, bytes: number): Promise<void> {
    for (let done = 0; done < count; done += 5)
      await Promise.all(Array.from({ length: 5 }, () => this.#write(bytes)))
  }

  async #write(bytes: number): Promise<void> {
    const host = this.#run.cluster.anyHost()
    const key = this.#dice.pick(keyNames.slice(1))
    const verb = this.#dice.pick(['put', 'put', 'put', 'txn', 'delete', 'delete-tree'])
    const version = verb.startsWith('delete') ? 'absent' : ++this.#writes
    const value = String(version).padEnd(bytes, ' ')
    const [line, body] = (
      {
        put: [`PUT /v1/kv/${key}`, value],
        txn: ['PUT /v1/txn', [{ KV: { Verb: 'set', Key: key, Value: btoa(value) } }]],
        delete: [`DELETE /v1/kv/${key}`, ''],
        'delete-tree': [`DELETE /v1/kv/${key}?recurse`, ''],
      } as const
    )[verb]
    const proposal = this.facts.get(key)?.propose(version)
    const reply = await host.ask(line, { body, token: secrets.programs })
    if (reply.status === 200) return proposal?.confirm()
    if (hadNoEffect(reply)) proposal?.withdraw()
    void this.#retryWrites(host, value)
  }

  /** Measures for how long writes of this size fail at that agent. */
  async #retryWrites(host: Host, body: string): Promise<void> {
    if (this.#retrying.has(host)) return
    this.#retrying.add(host)
    const { world } = this.#run
    const write = (): Promise<Reply> =>
      host.ask('PUT /v1/kv/retried', { body: body.slice(0, 3_000), token: secrets.programs })
    const availability = new Availability(this.#run, host, write)
    for (; !host.isRetired; await world.sleep(2_000)) {
      const askedMs = world.nowMs
      const reply = await write()
      if (reply.status === 200) break
      availability.note('writes', askedMs, describeReply(reply))
    }
    this.#retrying.delete(host)
  }
}
