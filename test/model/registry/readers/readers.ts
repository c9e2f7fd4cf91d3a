/** There are about 2,000 readers, so each run takes some of each kind. */
import type { Dice } from '../../run/dice.ts'
import type { Names } from '../names.ts'
import { modes, type Mode } from '../../spec/answers.ts'
import { services, type AgentName } from '../../spec/world.ts'
import { callReader } from './calls.ts'
import { dnsReaders } from './dns.ts'
import { endpoints, healthEndpoint, ownServices, storeEndpoints } from './endpoints.ts'
import { blockingReader, httpReader, isClient, keyStream, serviceStream } from './http.ts'
import type { Reader } from './reader.ts'
import { sdkKeyWatch, sdkReaders } from './sdk.ts'

const agents: readonly AgentName[] = ['s1', 's2', 's3', 'a', 'b']
const linearizable = modes[0] as Mode

/** When these agree with the model, the servers have an operation. */
export function registryReaders(names: Names): Reader[] {
  const all = [
    ...services.map((service) => healthEndpoint(names, service)),
    ...endpoints(names).filter(({ target }) => target.startsWith('/v1/health/checks/')),
    ...storeEndpoints(names),
  ]
  return all.map((endpoint) => httpReader(names, endpoint, linearizable, { agent: 's1' }))
}

export function chooseReaders(names: Names, dice: Dice): Reader[] {
  const { machines, hasAccessControl } = names.site.options
  const served = endpoints(names).filter(({ target }) => !names.namespace || !target.includes('/connect/'))
  const questions = served.flatMap((endpoint) =>
    modes.flatMap((mode) => agents.map((agent) => ({ endpoint, mode, agent }))),
  )
  const atClients = questions.filter(({ agent }) => isClient(agent))
  const single = [...dice.some(atClients, 36), ...dice.some(questions, 14)].map(
    ({ endpoint, mode, agent }) => {
      const isLimited = dice.chance(0.4) && hasAccessControl && !endpoint.needsAllRights
      return httpReader(names, endpoint, mode, { agent, isLimited })
    },
  )
  const blocking = questions.filter(({ endpoint, mode }) => !endpoint.cannotBlock && !mode.cacheControl)
  const everywhere = <T>(make: (service: (typeof services)[number], agent: AgentName) => T[]): T[] =>
    services.flatMap((service) => agents.flatMap((agent) => make(service, agent)))
  const dns = everywhere((service, agent) => dnsReaders(names, service, agent))
  return [
    ...single,
    ...dice
      .some(blocking, 10)
      .map(({ endpoint, mode, agent }) => blockingReader(names, endpoint, mode, agent)),
    ...dice.some(
      dns.filter(({ outlastsServers }) => outlastsServers),
      6,
    ),
    ...dice.some(
      dns.filter(({ outlastsServers }) => !outlastsServers),
      6,
    ),
    ...dice.some(
      everywhere((service, agent) => sdkReaders(names, service, agent)),
      3,
    ),
    ...services.flatMap((service) => [
      serviceStream(names, service, dice.pick(agents)),
      ...(machines.program && !names.namespace ? [callReader(names, service)] : []),
    ]),
    keyStream(names, dice.pick(agents)),
    sdkKeyWatch(names, dice.pick(agents)),
    ...(['a', 'b'] as const).map((agent) => ({
      ...httpReader(names, ownServices(names, agent), linearizable, { agent }),
      outlastsServers: !hasAccessControl,
    })),
  ]
}
