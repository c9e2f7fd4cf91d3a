/**
 * Measures what namespaces cost: requests inside one and at a listener, requests without any beside a build that has none, and fifty empty ones.
 *
 *     node bench/namespaces.ts [--release=0.8.0 | --before=PROGRAM] [--starts=3] [--slices=28] [--warm-up-slices=12] [--idle=20]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { chosenRelease, ourBundle } from './bundles.ts'
import { withClusters } from './clusters.ts'
import { memoryOf } from './memory.ts'
import { option, readWork, textOption } from './option.ts'
import { processorTime } from './processor-time.ts'
import { consulLike, type Product } from './products.ts'
import { measureRequests } from './requests.ts'
import { scenarios } from './scenarios.ts'

const program = ourBundle()
const without = consulLike('no namespaces', program)
const before = textOption('before', Object.values(chosenRelease())[0] ?? '')
const earlier = before ? [consulLike('before', before)] : []
const besideListener = consulLike('at a listener', program, [], ['dev'])
const listener: Product = {
  ...besideListener,
  loadPort: 8510,
  args: (place) => [
    ...besideListener.args(place),
    `-hcl=namespace_listeners = [{ namespace = "dev", http = "${place.hosts[place.number - 1]}:8510" }]`,
  ],
}
const idleMs = 1_000 * option('idle', 20)

await measureRequests(
  scenarios.filter(({ name }) =>
    ['Put, leader', 'Get, default, leader', 'Register with a check'].includes(name),
  ),
  [
    without,
    consulLike('inside one', program, ['-hcl=default_namespace = "dev"'], ['dev']),
    listener,
    ...earlier,
    { ...without, name: 'control' },
  ],
  readWork({ slices: 28, warmUpSlices: 12 }),
  option('starts', 3),
)

const fifty = consulLike(
  '50 empty namespaces',
  program,
  [],
  Array.from({ length: 50 }, (_, at) => `n${at}`),
)
await withClusters([without, fifty, ...earlier], { hasClient: false }, async (clusters) => {
  await sleep(idleMs)
  const rows = clusters.map(async (cluster) => {
    const pid = (await cluster.leader()).process?.pid ?? 0
    const usedSeconds = processorTime(pid)
    await sleep(idleMs)
    const share = (100_000 * (processorTime(pid) - usedSeconds)) / idleMs
    return `An idle leader, ${cluster.product.name}: ${memoryOf(pid).resident.toFixed(0)} MB, ${share.toFixed(1)} % of a core.`
  })
  console.log((await Promise.all(rows)).join('\n'))
})
