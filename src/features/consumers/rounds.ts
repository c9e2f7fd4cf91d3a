/** Requests a report on the readers of one subject from all agents in the datacenter. */
import { releaseTag } from '../../agent/membership/tags.ts'
import { failure } from '../../base/failure.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import { knowsNamespaces } from '../../namespaces/server/members.ts'
import {
  encodeQuestion,
  gossipQueryName,
  inNamespace,
  namespacedQueryName,
  type Outcome,
  type Subject,
} from './protocol.ts'

export interface Round {
  /** Servers store the reports under this ID. */
  readonly id: string
  /** The names of the agents that did not respond. */
  readonly unreached: readonly string[]
  /** The names of those that reported that their list is incomplete. */
  readonly partial: readonly string[]
}

type Pool = Pick<GossipPool, 'members' | 'query'>

/** Each round causes work on every agent and occupies a slot in the gossip queues. */
const roundsMax = 8

export class Rounds {
  readonly #pool: Pool
  readonly #newId: () => string
  readonly #namespace: string
  readonly #running = new Map<string, Promise<Round>>()

  constructor(pool: Pool, newId: () => string, namespace = defaultNamespace) {
    this.#namespace = namespace
    this.#pool = pool
    this.#newId = newId
  }

  /** Requests for the same subject share a round. Throws `link.busy`. */
  ask(subject: Subject): Promise<Round> {
    const key = `${subject.topic} ${subject.name}`
    const running = this.#running.get(key)
    if (running) return running
    if (this.#running.size >= roundsMax)
      throw failure('link.busy', { reason: `${roundsMax} requests for consumers are already in progress` })
    const round = this.#run(subject).finally(() => this.#running.delete(key))
    this.#running.set(key, round)
    return round
  }

  async #run(subject: Subject): Promise<Round> {
    const id = this.#newId()
    const [namespace, question] = [this.#namespace, encodeQuestion(id, subject)]
    const isInDefault = namespace === defaultNamespace
    const members = this.#pool.members().filter(isInDefault ? recordsReaders : knowsNamespaces)
    const namesOf = (wanted: PoolMember['status']): string[] =>
      members.filter(({ status }) => status === wanted).map(({ name }) => name)
    const awaited = new Set(namesOf('alive'))
    const allAnswered = Promise.withResolvers<void>()
    const partial: string[] = []
    const query = {
      name: isInDefault ? gossipQueryName : namespacedQueryName,
      payload: isInDefault ? question : inNamespace(namespace, question),
      timeoutMs: timeoutMs(members.length),
    }
    const ended = this.#pool.query(query, {
      onAnswer({ from, payload }) {
        if (payload.toString() !== ('complete' satisfies Outcome)) partial.push(from)
        if (awaited.delete(from) && awaited.size === 0) allAnswered.resolve()
      },
    })
    // The pool would also wait for agents that do not support this query.
    await Promise.race([ended, allAnswered.promise])
    return { id, unreached: [...awaited, ...namesOf('failed')], partial }
  }
}

/** Consul agents do not record readers. */
export const recordsReaders = ({ tags }: PoolMember): boolean => releaseTag in tags

/** Gossip needs a few more rounds for each tenfold increase in size: 1.5 s for up to 9 agents, 3 s for 2,000. */
const timeoutMs = (members: number): number => 1_000 + 500 * Math.ceil(Math.log10(members + 1))
