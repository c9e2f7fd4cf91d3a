/**
 * The changes of a service for a stream with `?passing`. An instance with weight 0 returns when the last of the others
 * fails, although it has not changed itself. No change would tell of that, so the stream starts again with `reset`.
 */
import type { FollowedInstances, InstanceChange, Topic } from '../../state/reader.ts'
import type { ServiceInstance } from '../../state/records.ts'
import { hasWithdrawn, leftOutOf } from './withdrawn-instances.ts'

type Instances = readonly ServiceInstance[]

/** What became of the instances with weight 0. A client that resumes has seen an `unknown` one of these. */
type Treatment = 'none' | 'listed' | 'left out' | 'unknown'

export class PassingChanges implements FollowedInstances {
  readonly #all: FollowedInstances
  readonly #matching: (instances: Instances) => Instances
  #treatment: Treatment = 'unknown'
  leavesOut: (instance: ServiceInstance) => boolean = () => false

  constructor(all: FollowedInstances, matching: (instances: Instances) => Instances) {
    this.#all = all
    this.#matching = matching
  }

  get topics(): readonly Topic[] {
    return this.#all.topics
  }

  present(): Instances {
    const instances = this.#all.present()
    this.#treatment = this.#judge(instances)
    return instances
  }

  after(index: number): readonly InstanceChange[] | undefined {
    const news = this.#all.after(index)
    if (!news?.length) return news
    const now = this.#judge(this.#all.present())
    if (now !== this.#treatment && now !== 'none' && this.#treatment !== 'none') return undefined
    this.#treatment = now
    return news
  }

  #judge(instances: Instances): Treatment {
    const answer = hasWithdrawn(instances) ? this.#matching(instances) : []
    this.leavesOut = leftOutOf(answer)
    if (!hasWithdrawn(answer)) return 'none'
    return answer.some(this.leavesOut) ? 'left out' : 'listed'
  }
}
