/** The calls to the keys under one prefix, and what their callers know. */
import {
  checkTransactions,
  onlyReads,
  type Call,
  type Entry,
  type Input,
} from '../../../linz/transactions.ts'
import type { Host } from '../../cluster/host.ts'
import { hadNoEffect } from '../../cluster/http.ts'
import { secrets } from '../../cluster/tokens.ts'
import type { Run } from '../../run.ts'
import { countJudgement } from '../../truth/judgements.ts'
import { requestFor } from './requests.ts'

export interface Session {
  readonly id: string
  readonly behavior: 'release' | 'delete'
}

/** The check takes exponential time in the number of writes without an answer. */
const [openWritesMax, callsMax, stepsMax] = [8, 250, 100_000]
/** Longer than any pause, because a resumed server gives the most suspicious answers. */
const timeoutMs = 120_000

export class History {
  /** Those that nobody has begun to destroy. */
  readonly sessions: Session[] = []
  readonly lastRead = new Map<string, Entry | null>()
  readonly #run: Run
  readonly #prefix: string
  readonly #calls = new Set<Call>()
  #moment = 0
  #openWrites = 0

  constructor(run: Run, prefix: string) {
    this.#run = run
    this.#prefix = prefix
  }

  get isFull(): boolean {
    return this.#openWrites >= openWritesMax || this.#calls.size >= callsMax
  }

  /** Resolves with whether the call was answered. */
  async call(host: Host, input: Input, prefersTxn: boolean): Promise<boolean> {
    const { line, body, resultOf } = requestFor(input, this.#prefix, prefersTxn)
    const open = { input, output: undefined, calledAt: ++this.#moment, returnedAt: Infinity }
    if (!onlyReads(input)) {
      this.#calls.add(open)
      this.#openWrites++
    }
    const target = host.datacenter === 'east' ? line : `${line}${line.includes('?') ? '&' : '?'}dc=east`
    const reply = await host.ask(target, { body, token: secrets.programs, timeoutMs })
    const result = resultOf(reply)
    if ((result !== undefined || hadNoEffect(reply)) && this.#calls.delete(open)) this.#openWrites--
    if (result === undefined) return false
    const output = { result, atMs: Math.ceil(this.#run.world.nowMs), host: host.name }
    this.#calls.add({ ...open, output, returnedAt: ++this.#moment })
    // A value that a transaction reads and overwrites shares its index with the next one.
    if (result && !('destroy' in input) && onlyReads(input))
      for (const [at, { key }] of input.filter(({ verb }) => verb === 'get').entries())
        this.lastRead.set(key, result[at] ?? null)
    return true
  }

  judge(): void {
    const verdict = checkTransactions([...this.#calls], stepsMax)
    countJudgement(this.#run.judgements.histories, verdict.is === 'unknown')
    if (verdict.is === 'broken') this.#run.fail('linearizable', `under ${this.#prefix}, ${verdict.text}`)
  }
}
