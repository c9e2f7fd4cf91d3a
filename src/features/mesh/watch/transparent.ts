/** The upstreams that a transparent sidecar derives from its intentions. */
import type { ServiceProxy } from '../../../records/proxy.ts'
import { destinationOf, readDestination, type Origin } from './destination.ts'
import type { DerivedUpstream, DerivedUpstreams, Intentions } from './proxy-state.ts'
import { allowedQuery, type Allowed } from './queries.ts'
import { keepIfSame } from './unchanged.ts'
import type { Reading } from './upstream.ts'

interface Caller extends Pick<Origin, 'own'> {
  readonly proxy: ServiceProxy
  readonly intentions: Intentions
}

/** Undefined while the list is unknown. An empty list would close every call to a virtual IP, and raise no alarm. */
export function readDerived(
  reading: Reading,
  caller: Caller,
  previous: DerivedUpstreams | undefined,
): DerivedUpstreams | undefined {
  const { proxy, own } = caller
  const allowed = readAllowed(reading, caller) ?? previous?.upstreams
  if (!allowed) return undefined
  const before = new Map(previous?.upstreams.map((each) => [destinationOf(each.definition), each]))
  const local = proxy.upstreams.filter(({ destinationPeer }) => destinationPeer === '')
  const listed = new Map(local.map((each) => [destinationOf(each), each]))
  const upstreams: DerivedUpstream[] = []
  let unreadable: string | undefined
  for (const { virtualIp, definition: central } of allowed) {
    // The port and the virtual IP of one service share their routes and clusters, and therefore their settings.
    const definition = listed.get(destinationOf(central)) ?? central
    const last = before.get(destinationOf(definition))
    const state = readDestination(reading, definition, { own, previous: last?.state })
    if (state) upstreams.push(keepIfSame(last, { virtualIp, definition, state }))
    else unreadable ??= definition.destinationName
  }
  // The first listener waits for all chains, so that a new instance does not refuse some of its calls.
  if (unreadable !== undefined && reading.isPending && !previous) return undefined
  if (unreadable !== undefined && !reading.isPending)
    reading.holdBack(
      proxy.destinationServiceName,
      `cannot follow ${JSON.stringify(unreadable)}, which it may call`,
    )
  return keepIfSame(previous, {
    upstreams: keepIfSame(previous?.upstreams, upstreams),
    isComplete: unreadable === undefined,
  })
}

function readAllowed(reading: Reading, { proxy, intentions }: Caller): readonly Allowed[] | undefined {
  const answer = reading.read(allowedQuery(proxy, intentions))
  if (answer.is !== 'known') {
    if (answer.is !== 'pending') reading.holdBack(proxy.destinationServiceName, answer.problem)
    reading.optional(answer)
    return undefined
  }
  if (answer.isPartial)
    reading.problems.add(
      'the token may not read some services that the intentions allow, so they are left out',
    )
  for (const { definition } of answer.value.filter(({ virtualIp }) => virtualIp === ''))
    reading.problems.add(
      `${JSON.stringify(definition.destinationName)} is left out, because another name has the same virtual IP; remove the instances and entries of one name, and then add them again`,
    )
  return answer.value.filter(({ virtualIp }) => virtualIp !== '')
}
