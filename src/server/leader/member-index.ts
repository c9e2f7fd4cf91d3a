/** The gossip member for each name in the catalog. The catalog ignores the case of names, and gossip does not. */
import type { PoolMember } from '../../gossip/index.ts'
import { foldCase } from '../../state/topics.ts'

export class MemberIndex {
  /** All spellings of a name, the most recently changed last. */
  readonly #byName: Map<string, readonly PoolMember[]>

  constructor(members: readonly PoolMember[] = []) {
    this.#byName = Map.groupBy(members, ({ name }) => foldCase(name))
  }

  /** A live member outranks a dead one. */
  get(name: string): PoolMember | undefined {
    const all = this.#byName.get(foldCase(name))
    return all?.findLast(({ status }) => status === 'alive') ?? all?.at(-1)
  }

  set(member: PoolMember): void {
    this.#byName.set(foldCase(member.name), [...this.#others(member), member])
  }

  delete(member: PoolMember): void {
    const others = this.#others(member)
    if (others.length > 0) this.#byName.set(foldCase(member.name), others)
    else this.#byName.delete(foldCase(member.name))
  }

  #others({ name }: PoolMember): readonly PoolMember[] {
    return this.#byName.get(foldCase(name))?.filter((other) => other.name !== name) ?? []
  }
}
