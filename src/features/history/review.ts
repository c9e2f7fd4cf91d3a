/** Changes that are not caused by a catalog write: time-based transitions and dismissals. */
import { goneSeconds } from './continuation.ts'
import { announce, dismiss, record, type Recording } from './recorder.ts'
import { isGone } from './states.ts'

/** One log entry reviews at most this many timelines, so that it stays short. */
const reviewsMax = 1_000

export function review(recording: Recording): void {
  const { timelines, time } = recording
  for (const { node, serviceId, serviceName } of timelines.due(time).slice(0, reviewsMax)) {
    if (node === '') reviewService(recording, serviceName)
    else if (serviceId !== '') record(recording, node, serviceId)
    else for (const id of ['', ...(timelines.on(node)?.keys() ?? [])]) record(recording, node, id)
  }
}

function reviewService(recording: Recording, name: string): void {
  const { timelines, time } = recording
  const service = timelines.service(name) ?? timelines.gone(name)
  if (!service) return
  if (isGone(service) && time >= service.since + goneSeconds) dismiss(recording, service, 'a week has passed')
  else announce(recording, timelines.review(service, recording))
}
