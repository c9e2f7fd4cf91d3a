/** The way of a plan from its review to its outcome. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { apply, type Outcome } from '../../src/key-plan/apply.ts'
import { batches } from '../../src/key-plan/batches.ts'
import type { Edit } from '../../src/key-plan/plan.ts'
import type { Scope } from '../data/scope.ts'
import { senderTo } from './requests.ts'

export interface Proposal {
  /** The question. */
  readonly title: string
  /** Of the button. */
  readonly name: string
  /** The name already says in which namespace it writes. */
  readonly namesNamespace?: boolean
  readonly showsValues?: boolean
  readonly about: ComponentChildren
  readonly edits: readonly Edit[]
  /** A key that seems new may only be hidden. */
  readonly isTargetPartial?: boolean
}

/** Rejects with a message for the user. After a failed write, it is called again, and must read the keys anew. */
export type Propose = () => Promise<Proposal>

export interface OpenPlan extends Proposal {
  readonly propose: Propose
  readonly batches: readonly (readonly Edit[])[]
  readonly failed?: Outcome
}

const askBeforeLeaving = (event: Event): void => event.preventDefault()

export class Review {
  readonly plan = signal<OpenPlan>()
  readonly activity = signal<'planning' | 'writing'>()
  /** Why there is no plan. */
  readonly error = signal<Error>()
  readonly succeeded = signal<Outcome>()
  /** Counts the attempts to write, after which views read their keys again. */
  readonly writes = signal(0)
  readonly #scope: Scope
  #turn = 0

  constructor(scope: Scope) {
    this.#scope = scope
  }

  async open(propose: Propose): Promise<void> {
    if (this.activity.value === 'writing') return
    const turn = ++this.#turn
    this.activity.value = 'planning'
    this.error.value = this.succeeded.value = undefined
    const made = await propose().catch((error: Error) => error)
    if (turn !== this.#turn) return
    this.activity.value = undefined
    if (made instanceof Error) this.error.value = made
    this.plan.value = made instanceof Error ? undefined : { ...made, propose, batches: batches(made.edits) }
  }

  /** A write goes on, and opens the plan again if it fails. */
  close(): void {
    this.#turn++
    this.plan.value = undefined
    if (this.activity.value === 'planning') this.activity.value = undefined
  }

  /** Writes the plan once. After a failure, makes a new one. */
  async confirm(): Promise<void> {
    const plan = this.plan.value
    if (!plan || this.activity.value) return
    if (plan.failed) return this.open(plan.propose)
    this.activity.value = 'writing'
    addEventListener('beforeunload', askBeforeLeaving)
    const outcome = await apply(plan.batches, senderTo(this.#scope))
    removeEventListener('beforeunload', askBeforeLeaving)
    this.activity.value = undefined
    this.plan.value = outcome.failure && { ...plan, failed: outcome }
    if (!outcome.failure) this.succeeded.value = outcome
    this.writes.value++
  }
}
