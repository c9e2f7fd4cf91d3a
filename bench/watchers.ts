/**
 * Measures how long it takes until the last of many blocking queries has its answer, and how many are woken by other
 * changes.
 *
 *     node bench/watchers.ts                   beside Consul, if it is found as for `npm run bench`
 *     node bench/watchers.ts --watchers=4000 --rounds=5 --seconds=60
 *     node bench/watchers.ts --release=0.7.0       also beside that release; both run from their bundles
 *     node bench/watchers.ts --identities=1000     ours with access control, and as many service identities
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { ApiClient } from '../src/api/client/client.ts'
import { chosenRelease, ourBundle } from './bundles.ts'
import { BenchCluster } from './clusters.ts'
import { products, titleOf, withAndWithoutAccessControl } from './products.ts'
import { indexOf, register, wakeUps } from './wake-ups.ts'

const { values } = parseArgs({
  options: {
    watchers: { type: 'string', default: '4000' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '60' },
    identities: { type: 'string', default: '0' },
    release: { type: 'string' },
  },
})
const watchers = Number(values.watchers)
const rounds = Number(values.rounds)
const seconds = Number(values.seconds)
const identities = Number(values.identities)
const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN

/** The secrets of tokens that each may register a service of its own, and read all others. */
async function createTokens(api: ApiClient): Promise<string[]> {
  const secrets: string[] = []
  while (secrets.length < identities) {
    const body = JSON.stringify({ ServiceIdentities: [{ ServiceName: `service-${secrets.length}` }] })
    const reply = await api.request('PUT', '/v1/acl/token', { body })
    // Access control is off.
    if (reply.status === 401) return []
    secrets.push((JSON.parse(reply.body.toString()) as { readonly SecretID: string }).SecretID)
  }
  return secrets
}

/** Changes 500 services for a while, and counts how often queries for other services return. */
async function disturbances(api: ApiClient): Promise<readonly number[]> {
  for (let number = 0; number < 500; number++) await register(api, `busy-${number}`, { node: number % 50 })
  await register(api, 'quiet', { node: 60 })
  const endMs = performance.now() + seconds * 1_000
  const watch = async (service: string): Promise<number> => {
    for (let woken = 0; ; woken++) {
      const index = await indexOf(api, service)
      const waitMs = Math.round(endMs - performance.now())
      if (waitMs <= 0) return woken
      await api.request('GET', `/v1/health/service/${service}`, { query: `index=${index}&wait=${waitMs}ms` })
      if (performance.now() >= endMs) return woken
    }
  }
  const woken = Promise.all([watch('quiet'), watch('absent')])
  let changes = 0
  while (performance.now() < endMs) {
    const number = changes++ % 500
    await register(api, `busy-${number}`, { node: number % 50, port: 1_000 + changes })
    await sleep(10)
  }
  return [changes, ...(await woken)]
}

const titles = [
  'Median',
  'Worst',
  `Other changes in ${seconds} s`,
  'Woken, unchanged service',
  'Woken, missing service',
]
console.log(`| ${watchers} queries | ${titles.join(' | ')} |\n|${' --- |'.repeat(titles.length + 1)}`)
const beside = () => (values.release ? products(ourBundle(), chosenRelease()) : products())
const compared = identities > 0 ? withAndWithoutAccessControl() : beside()
for (const [at, product] of compared.entries()) {
  if (product.name === 'etcd') continue
  const cluster = new BenchCluster(product, 46 + at)
  try {
    await cluster.start()
    const leader = await cluster.leader()
    const tokens = await createTokens(leader.api)
    const times = await wakeUps(leader, product.port, { watchers, rounds, tokens })
    const shown = [median(times), Math.max(...times)].map((ms) => `${ms.toFixed(0)} ms`)
    console.log(`| ${[titleOf(product), ...shown, ...(await disturbances(leader.api))].join(' | ')} |`)
  } finally {
    await cluster.stop()
  }
}
