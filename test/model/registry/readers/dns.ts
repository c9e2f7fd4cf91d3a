/** SRV records, because their ports tell instances apart. */
import { DnsClient } from '../../../support/dns-client.ts'
import type { Names } from '../names.ts'
import { dnsOptions } from '../site.ts'
import { answers, mayBeUncached, type Target } from '../../spec/answers.ts'
import type { AgentName, Service } from '../../spec/world.ts'
import { instancePort } from './endpoints.ts'
import { isClient } from './http.ts'
import type { Reader } from './reader.ts'

const [noError, serverFailure, noSuchName] = [0, 2, 3]

export function dnsReaders(names: Names, service: Service, agent: AgentName): Reader[] {
  const { only_passing = false } = dnsOptions[agent]
  const client = new DnsClient(names.site.address(agent))
  const domain = names.choice ? `${names.choice}.ns.consul` : 'consul'
  const reader = (name: string, target: Target, onlyPassing: boolean): Reader => ({
    name: `DNS ${name.replace(names.prefix, '')} at ${agent}`,
    agent,
    answer: answers.receivers(target, onlyPassing),
    ageMaxMs: Infinity,
    outlastsServers: isClient(agent) && !name.endsWith('.query'),
    mayFailWith: ({ cause }, world) => cause === serverFailure && mayBeUncached(target, world, agent),
    start: () => async (signal) => {
      const asked = client.ask({ name: `${name}.${domain}`, type: 'SRV', tcp: true })
      const { code, answers: records } = await Promise.race([asked, aborted(signal)])
      if (code !== noError && code !== noSuchName) throw new Error(`response code ${code}`, { cause: code })
      return records.map(({ data }) => instancePort(Number(data.split(' ')[2])))
    },
  })
  const name = names.real(service)
  return [
    reader(`${name}.service`, { service }, only_passing),
    reader(`blue.${name}.service`, { service, tag: 'blue' }, only_passing),
    reader(`${name}-any.query`, { service }, false),
    reader(`${name}-blue.query`, { service, tag: 'blue' }, true),
    // Sidecars have a protection of their own, which decides about warnings by their own share.
    ...(only_passing || names.namespace
      ? []
      : [reader(`${name}.connect`, { service, isInMesh: true }, false)]),
  ]
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) =>
    signal.addEventListener('abort', () => reject(new Error('no answer in time'))),
  )
}
