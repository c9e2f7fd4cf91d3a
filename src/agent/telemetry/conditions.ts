/** Collects what is wrong with an agent, for `info`, metrics and the web UI. Each part logs its own conditions. */
import type { Clock } from '../../base/clock.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { Condition } from '../../ports/conditions.ts'

type Source = () => readonly Condition[]

const sampleMs = 2_000

export class Conditions {
  readonly #sources: Source[] = []

  add(...sources: readonly Source[]): void {
    this.#sources.push(...sources)
  }

  /** Empty if all is well. */
  current(): readonly Condition[] {
    return this.#sources.flatMap((source) => source())
  }

  /** Exports them as metrics until the returned function is called. */
  measure({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }): () => void {
    metrics.gauge('agent.conditions', () => this.current().length)
    const sample = (): void => {
      cancel = clock.after(sampleMs, sample)
      for (const { code } of this.current())
        metrics.meter('agent.condition_seconds', { code }).add(sampleMs / 1_000)
    }
    let cancel = clock.after(sampleMs, sample)
    return () => cancel()
  }
}
