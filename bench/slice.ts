/** Sends one slice of a scenario's requests to a cluster. */
import type { BenchCluster } from './clusters.ts'
import { goLoad } from './go-load.ts'
import { handshakes } from './handshakes.ts'
import { loadSlice, type Load } from './load.ts'
import { memoryOf } from './memory.ts'
import { threadTime } from './processor-time.ts'
import { httpsPort } from './products.ts'
import type { Scenario } from './scenarios.ts'

export interface Run extends Load {
  /** Of all agents, per request. It depends less on what else the machine does than the rate. */
  readonly processorUs: number
  /** Of the agent that gets the requests. It limits the rate on a host with enough cores. */
  readonly mainThreadUs: number
  /** Of that agent, afterwards. */
  readonly residentMb: number
}

/** `slice` counts from 0. Undefined if the product lacks the request. */
export async function measureSlice(
  scenario: Scenario,
  cluster: BenchCluster,
  slice: number,
): Promise<Run | undefined> {
  const { script, path = '/' } = cluster.product.name === 'etcd' ? { script: scenario.etcdScript } : scenario
  if (script === undefined && path === '/') return undefined
  const { connections = 64, requests = 2_500 } = scenario
  const agent = await cluster[scenario.at]()
  const pid = agent.process?.pid ?? 0
  const url = (scenario.tls ? `https://${agent.host}:${httpsPort}` : agent.url) + path
  const request = { url, connections, requests, sentBefore: slice * requests, ...(script && { script }) }
  const [allBefore, mainBefore] = [cluster.processorSeconds(), threadTime(pid)]
  const run = await { kept: loadSlice, handshakes, go: goLoad }[scenario.tls ?? 'kept'](request)
  const usOf = (usedSeconds: number): number => (1e6 * usedSeconds) / run.requests
  return {
    ...run,
    processorUs: usOf(cluster.processorSeconds() - allBefore),
    mainThreadUs: usOf(threadTime(pid) - mainBefore),
    residentMb: memoryOf(pid).resident,
  }
}
