/** The product's forwarder, behind delays that keep a process with thousands of them responsive. See `light-parts.ts`. */
import { Forwarder as RealForwarder } from '../../src/agent/client/forwarder.ts'
import { failure } from '../../src/base/failure.ts'
import { withTimeout } from '../../src/base/timeout.ts'
import { inventoryPath, ticketPath } from '../../src/ports/agent-sync.ts'
import { replyOf } from '../../src/ports/request.ts'
import type { ClassifiedHandler } from '../../src/ports/route.ts'
import { gossip } from './light-pool.ts'
import { report } from './orders.ts'
import { thisHost, type HostState } from './starting-host.ts'

type Arguments = ConstructorParameters<typeof RealForwarder>

const waitingForTurn: (() => void)[] = []

/**
 * One client begins its requests per turn. A stall would make all clients take their servers for silent.
 * The newest goes first, because the oldest are about to time out.
 */
function ownTurn(): Promise<void> {
  const release = (): void => {
    waitingForTurn.pop()?.()
    if (waitingForTurn.length > 0) setImmediate(release)
  }
  if (waitingForTurn.length === 0) setImmediate(release)
  return new Promise((resume) => void waitingForTurn.push(resume))
}

function paced(next: ClassifiedHandler, ...[{ servers, clock }, { holdMs }]: Arguments): ClassifiedHandler {
  const host = thisHost()
  const hasServers = (): boolean => servers.alive().length > 0
  let answeredAtMs = -Infinity
  return async (request) => {
    // The forwarder would poll for as long, which one process cannot do for thousands of agents.
    for (const untilMs = clock.nowMs() + holdMs; !hasServers();) {
      if (clock.nowMs() >= untilMs) return replyOf(failure('agent.no-servers'))
      await withTimeout(clock, untilMs - clock.nowMs(), gossip.nextNews(host.number))
    }
    if (clock.nowMs() > answeredAtMs + 1_000) await ownTurn()
    if (request.cancellation.cancelled) return replyOf(failure('api.cancelled'))
    const reply = await next(request)
    if (reply.status === 200) answeredAtMs = clock.nowMs()
    return reply
  }
}

function reportingReturn(next: ClassifiedHandler, host: HostState): ClassifiedHandler {
  const returningIn = new Set<string>()
  return async (request) => {
    const { path, namespace } = request
    const reply = await next(request)
    if (path === ticketPath) returningIn[reply.body.includes('"failed"') ? 'add' : 'delete'](namespace)
    const isInventory = path === inventoryPath && reply.status === 200
    const isOfInstances = isInventory && request.body.includes('service-')
    if (isOfInstances && returningIn.has(namespace)) {
      host.confirmedIn = namespace
      report({ kind: 'confirmed', number: host.number, isConfirmed: true })
    }
    return reply
  }
}

export class Forwarder extends RealForwarder {
  constructor(...given: Arguments) {
    super(...given)
    Object.assign(this, { handle: reportingReturn(paced(this.handle, ...given), thisHost()) })
  }
}
