/**
 * Tests whether a busy server still responds to gossip probes: pings it twenty times a second under full load from
 * `wrk`, and prints the response times. Other members wait for 500 ms.
 *
 *     node bench/isolation.ts [--seconds=10]
 */
import { createSocket } from 'node:dgram'
import { setTimeout as sleep } from 'node:timers/promises'
import { decodePacket } from '../src/gossip/wire/packet.ts'
import { encodeSwim } from '../src/gossip/wire/swim-messages.ts'
import { BenchCluster } from './clusters.ts'
import { load } from './load.ts'
import { products } from './products.ts'
import { prepare, scenarios } from './scenarios.ts'

const given = process.argv.find((argument) => argument.startsWith('--seconds='))
const seconds = Number(given?.slice('--seconds='.length) ?? 10)
const port = 8301
const everyMs = 50
/** Other members suspect a failure after this time. */
const timeoutMs = 500
const loads = scenarios.filter(({ at, tls }) => at === 'leader' && !tls)

/** All response times in milliseconds, sorted. Missing responses are infinite. */
async function ping(host: string, until: Promise<unknown>): Promise<number[]> {
  const socket = createSocket('udp4')
  const sentAtMs: number[] = []
  const tookMs: number[] = []
  socket.on('message', (packet: Buffer) => {
    for (const message of decodePacket(packet).messages) {
      if (message.kind !== 'ack') continue
      const { seqNo } = message.body
      tookMs[seqNo] ??= performance.now() - (sentAtMs[seqNo] as number)
    }
  })
  let isOver = false
  const over = until.then(() => (isOver = true))
  const nobody = { node: '', sourceAddr: Buffer.alloc(0), sourcePort: 0, sourceNode: '' }
  while (!isOver) {
    const seqNo = sentAtMs.push(performance.now()) - 1
    socket.send(encodeSwim('ping', { seqNo, ...nobody }), port, host)
    await sleep(everyMs)
  }
  await over
  await sleep(2 * timeoutMs)
  socket.close()
  return sentAtMs.map((_, seqNo) => tookMs[seqNo] ?? Infinity).toSorted((a, b) => a - b)
}

function print(what: string, tookMs: readonly number[]): void {
  const at = (share: number): string => `${tookMs[Math.floor(share * (tookMs.length - 1))]?.toFixed(1)} ms`
  const late = tookMs.filter((ms) => ms > timeoutMs).length
  console.log(`| ${[what, at(0.5), at(0.99), at(1), `${late} of ${tookMs.length}`].join(' | ')} |`)
}

console.log('| Load | Median | 99 % | Worst | Later than 500 ms |\n| --- | --- | --- | --- | --- |')
for (const product of products().filter(({ name }) => name !== 'etcd')) {
  const cluster = new BenchCluster(product, 45)
  try {
    await cluster.start()
    await prepare(cluster)
    print(`${product.name}, none`, await ping((await cluster.leader()).host, sleep(seconds * 1_000)))
    for (const { name, path = '/', script } of loads) {
      const { url, host } = await cluster.leader()
      const work = load({ url: url + path, connections: 256, seconds, ...(script && { script }) })
      print(`${product.name}, ${name}`, await ping(host, work))
    }
  } finally {
    await cluster.stop()
  }
}
