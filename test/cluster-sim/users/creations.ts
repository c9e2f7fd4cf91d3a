/** Creates sessions and tokens, whose IDs the cluster chooses, and counts them. A request that ran twice leaves two. */
import { externalNode } from '../cluster/config.ts'
import type { Host } from '../cluster/host.ts'
import { describeReply, hadNoEffect, jsonOf, type Reply } from '../cluster/http.ts'
import type { Run } from '../run.ts'

const kinds = {
  session: {
    create: 'PUT /v1/session/create?dc=east',
    list: '/v1/session/list',
    fields: { Node: externalNode.Node, NodeChecks: [] },
    label: 'Name',
    id: 'ID',
  },
  token: {
    create: 'PUT /v1/acl/token',
    list: '/v1/acl/tokens',
    fields: {},
    label: 'Description',
    id: 'AccessorID',
  },
}
type Kind = keyof typeof kinds
type Row = Readonly<Record<string, string>>

interface Creation {
  readonly kind: Kind
  readonly name: string
  readonly host: Host
  readonly sentMs: number
  readonly reply: Reply
}

export class Creations {
  readonly #run: Run
  readonly #ended: Creation[] = []
  #count = 0

  constructor(run: Run) {
    this.#run = run
  }

  async create(host: Host): Promise<void> {
    const { settings, world } = this.#run
    const [name, sentMs] = [`counted-${++this.#count}`, world.nowMs]
    const kind = settings.hasAccessControl && Math.random() < 0.5 ? 'token' : 'session'
    const { create, fields, label } = kinds[kind]
    const reply = await host.ask(create, { body: { ...fields, [label]: name }, timeoutMs: 60_000 })
    this.#ended.push({ kind, name, host, sentMs, reply })
  }

  async judge(): Promise<void> {
    for (const [kind, creations] of Map.groupBy(this.#ended, (each) => each.kind)) {
      const rows = await this.#run.cluster.anyHost().get<Row[]>(kinds[kind].list)
      if (!rows) return this.#run.fail('available', `${kinds[kind].list} fails after healing`)
      for (const creation of creations) this.#judgeOne(creation, rows)
    }
  }

  #judgeOne({ kind, name, host, sentMs, reply }: Creation, rows: readonly Row[]): void {
    const { label, id } = kinds[kind]
    const ids = rows.filter((row) => row[label] === name).map((row) => row[id])
    const text = `at ${host.name}, creating the ${kind} ${name} got ${describeReply(reply)}, and the cluster has ${ids.join(' and ') || 'none'}`
    if (ids.length > (hadNoEffect(reply) ? 0 : 1)) this.#run.fail('once', text, [host])
    if (reply.status === 200 && sentMs > this.#run.backups.rewoundMs && ids[0] !== jsonOf<Row>(reply)[id])
      this.#run.fail('durable', text, [host])
  }
}
