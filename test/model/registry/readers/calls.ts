/** Calls through the built-in proxy. Each instance answers with its port. */
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Names } from '../names.ts'
import { upstreamPorts } from '../user.ts'
import { answers } from '../../spec/answers.ts'
import type { Service } from '../../spec/world.ts'
import type { Reader } from './reader.ts'
import { turns } from './sdk.ts'

const failed = 'a failed call'

export function callReader(names: Names, service: Service): Reader {
  const address = { host: names.site.address('a'), port: upstreamPorts[service] }
  const call = async (signal: AbortSignal): Promise<string> =>
    (await text(connect({ ...address, signal })).catch(() => '')) || failed
  return {
    name: `calls of ${service} through the built-in proxy`,
    agent: 'a',
    answer: answers.receivers({ service, isInMesh: true }),
    ageMaxMs: Infinity,
    outlastsServers: true,
    isCostly: true,
    start() {
      names.site.startProxy()
      return async (signal) => {
        const reached = await Promise.all(Array.from({ length: turns }, () => call(signal)))
        return reached.every((each) => each === failed) ? [] : reached
      }
    },
  }
}
