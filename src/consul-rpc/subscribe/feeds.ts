import type { Topic } from './topics.ts'
import { View } from './view.ts'

/** Callers with different permissions see different results. Those beyond this number share no events. */
const viewsMax = 16

/** The newest results of one query, for all its subscribers. */
export class Feed {
  readonly topic: Topic
  #views: readonly View[] = []
  subscribers = 0

  constructor(topic: Topic) {
    this.topic = topic
  }

  /** `own`: the result that the subscriber has. */
  view(index: number, body: Buffer, own?: View): View {
    const known = own?.has(index, body) ? own : this.#views.find((view) => view.has(index, body))
    if (known) return known
    const view = new View(this.topic, index, body)
    // Results for thousands of instances are large, so older ones are not retained.
    const current = this.#views.filter((other) => other.index === index)
    this.#views = [view, ...current.slice(0, viewsMax - 1)]
    return view
  }
}

/** Feeds with subscribers, by the target of their query. */
export class Feeds {
  readonly #feeds = new Map<string, Feed>()

  join(target: string, topic: Topic): Feed {
    const feed = this.#feeds.getOrInsertComputed(target, () => new Feed(topic))
    feed.subscribers++
    return feed
  }

  leave(target: string, feed: Feed): void {
    feed.subscribers--
    if (feed.subscribers === 0) this.#feeds.delete(target)
  }
}
