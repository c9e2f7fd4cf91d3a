/** Programs that share three keys through check-and-set, transactions and locks. Their history must be linearizable. */
import type { Input, Verb } from '../../../linz/transactions.ts'
import { Dice } from '../../../model/run/dice.ts'
import { externalNode } from '../../cluster/config.ts'
import type { Host } from '../../cluster/host.ts'
import { jsonOf } from '../../cluster/http.ts'
import { secrets } from '../../cluster/tokens.ts'
import type { Run } from '../../run.ts'
import { History } from './history.ts'

const lockDelayMs = 15_000
/** `flag` gets the same values again and again, which a leader may answer without a log entry. */
const [comparedKeys, flagKey] = [['x', 'y'], 'flag']
const readAll: Input = [...comparedKeys, flagKey].map((key) => ({ verb: 'get', key }))

export class StoreClients {
  readonly #run: Run
  readonly #dice: Dice
  /** Not judged yet. Calls go to the last one. */
  #histories: History[] = []
  #count = 0

  constructor(run: Run) {
    this.#run = run
    this.#dice = new Dice(run.seed + 3)
  }

  start(): void {
    const { cluster, settings } = this.#run
    this.#run.every(Math.max(2_000, settings.writeEveryMs), () => {
      this.work([cluster.anyHost(), this.#dice.pick(cluster.hosts)])
    })
  }

  /** Each of these hosts writes at the same time, and then any host reads. */
  work(hosts: readonly Host[]): void {
    const history = this.#history
    if (!history) return
    if (history.sessions.length < 2) void this.#createSession(history)
    for (const host of hosts)
      if (history.isFull) void this.#read(history, host)
      else void this.#write(history, host, this.#draw(history), [this.#dice.pick(this.#run.cluster.hosts)])
  }

  /** Right after an election, the new leader may not have applied everything yet, and the old one may think that it leads. */
  onElection(server: Host): void {
    const history = this.#history
    if (!history) return
    void this.#read(history, server)
    void this.#write(
      history,
      server,
      [{ verb: 'set', key: 'x', value: `v${++this.#count}` }],
      this.#run.cluster.servers,
    )
  }

  /** Judges all calls so far. Later ones use other keys. */
  judge(): void {
    for (const history of this.#histories.splice(0)) history.judge()
  }

  get #history(): History | undefined {
    if (this.#run.backups.mayRewind) return undefined
    if (this.#histories.length === 0) this.#beginHistory()
    return this.#histories.at(-1)
  }

  #beginHistory(): void {
    this.#histories.push(new History(this.#run, `shared/${++this.#count}/`))
  }

  async #write(history: History, host: Host, input: Input, readers: readonly Host[]): Promise<void> {
    await history.call(host, input, this.#dice.chance(0.2))
    for (const reader of readers) void this.#read(history, reader)
  }

  async #read(history: History, host: Host): Promise<void> {
    const input: Input = this.#dice.chance(0.8) ? readAll : [{ verb: 'get', key: 'x' }]
    const isAnswered = await history.call(host, input, this.#dice.chance(0.3))
    if (isAnswered && history.isFull && history === this.#histories.at(-1)) this.#beginHistory()
  }

  async #createSession({ sessions }: History): Promise<void> {
    const behavior = this.#dice.pick(['release', 'release', 'delete'])
    const body = {
      Node: externalNode.Node,
      NodeChecks: [],
      LockDelay: `${lockDelayMs}ms`,
      Behavior: behavior,
    }
    const reply = await this.#run.cluster
      .anyHost()
      .ask('PUT /v1/session/create', { body, token: secrets.programs })
    if (reply.status === 200 && sessions.length < 2)
      sessions.push({ id: jsonOf<{ ID: string }>(reply).ID, behavior })
  }

  #draw(history: History): Input {
    const ended = this.#dice.chance(0.06) && history.sessions.shift()
    const delayEndsMs = Math.floor(this.#run.world.nowMs) + lockDelayMs
    if (ended) return { destroy: ended.id, behavior: ended.behavior, delayEndsMs }
    return Array.from({ length: this.#dice.pick([1, 1, 1, 2, 3]) }, () => this.#drawVerb(history))
  }

  #drawVerb({ sessions, lastRead }: History): Verb {
    const dice = this.#dice
    const [key, value] = [dice.pick(comparedKeys), `v${++this.#count}`]
    const expected = lastRead.get(key) ?? null
    if (sessions.length > 0 && dice.chance(0.4)) {
      const [verb, session] = [
        dice.pick(['lock', 'lock', 'lock', 'unlock', 'check-session']),
        dice.pick(sessions).id,
      ]
      return verb === 'check-session' ? { verb, key, session } : { verb, key, value, session }
    }
    if (dice.chance(0.3)) return { verb: 'cas', key, value, expected }
    return dice.pick<Verb>([
      { verb: 'set', key, value },
      { verb: 'set', key: flagKey, value: 'on' },
      { verb: 'set', key: flagKey, value: 'off' },
      { verb: 'get', key },
      { verb: 'delete', key },
      { verb: 'delete-cas', key, expected },
      { verb: 'check-index', key, expected },
    ])
  }
}
