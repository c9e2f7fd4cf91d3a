import { Client } from '../../../../sdk/src/index.ts'
import { managementToken } from '../../run/http.ts'
import type { Names } from '../names.ts'
import { answers, rows } from '../../spec/answers.ts'
import type { AgentName, Service } from '../../spec/world.ts'
import { following, type Reader } from './reader.ts'

/** More than the weights of a service add up to, so that each instance has its turn. */
export const turns = 24

function clientAt(names: Names, agent: AgentName): Client {
  return new Client({
    address: `${names.site.address(agent)}:8500`,
    token: managementToken,
    ...(names.choice && { namespace: names.choice }),
    onProblem: () => {},
  })
}

export function sdkReaders(names: Names, service: Service, agent: AgentName): Reader[] {
  const [client, name] = [clientAt(names, agent), names.real(service)]
  const common = { agent, outlastsServers: false }
  const finder: Reader = {
    ...common,
    name: `SDK findService(${service}) at ${agent}`,
    answer: answers.receivers({ service }),
    ageMaxMs: 0,
    start: () => async (signal) => (await client.findService(name, { signal })).map(rows.port),
  }
  const chooser: Reader = {
    ...common,
    name: `SDK pool(${service}) at ${agent}`,
    answer: answers.receivers({ service }),
    ageMaxMs: Infinity,
    start(end) {
      const pool = client.pool(name)
      end.addEventListener('abort', () => pool.close())
      return async (signal) => {
        const chosen = await Promise.all(
          Array.from({ length: 2 * turns }, () => pool.next(undefined, signal)),
        )
        return chosen.flatMap((instance) => (instance ? [rows.port(instance)] : []))
      }
    },
  }
  return [finder, chooser]
}

export function sdkKeyWatch(names: Names, agent: AgentName): Reader {
  const start = following(async (tell, signal) => {
    const known = new Map<string, string>()
    for await (const { changes, isComplete } of clientAt(names, agent).watchKeys(names.real('/'), {
      signal,
    })) {
      if (isComplete) known.clear()
      for (const { key, value } of changes) {
        if (value)
          known.set(
            key,
            rows.key(key.slice(names.real('/').length), value.text, names.sessionOf(value.Session)),
          )
        else known.delete(key)
      }
      tell([...known.values()])
    }
  })
  return {
    name: `SDK watchKeys at ${agent}`,
    agent,
    answer: answers.keys(),
    ageMaxMs: Infinity,
    outlastsServers: false,
    start,
  }
}
