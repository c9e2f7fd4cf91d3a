import { expect, test } from 'vitest'
import { FrameReader } from '../../../src/gossip/wire/frame.ts'
import { Network, type Host } from '../support/network.ts'

/** The first of five members asks itself and the second. */
function askDirectly(overTcp: boolean) {
  const network = new Network(1)
  const hosts = network.settle(5)
  const [asker, other] = hosts as [Host, Host]
  const seen = { asked: [] as string[], answered: [] as string[], isDone: false }
  for (const { core, name } of hosts)
    core.serf.queries.answer('load', () => {
      seen.asked.push(name)
      return Buffer.from('low')
    })
  const directTo = [asker, other].map(({ name, address }) => ({ name, ...address }))
  asker.core.serf.queries.ask(
    { name: 'load', payload: Buffer.alloc(0), directTo, overTcp },
    { onAck: () => {}, onAnswer: ({ from }) => void seen.answered.push(from) },
    () => (seen.isDone = true),
  )
  return { network, asker, other, seen }
}

test('a direct query reaches only the members that it names, and ends with their answers', () => {
  const { network, seen } = askDirectly(false)
  expect(network.run(10_000, () => seen.isDone)).toBeLessThan(100)
  network.run(10_000)
  expect(seen).toEqual({ asked: ['n1', 'n2'], answered: ['n1', 'n2'], isDone: true })
})

test('over TCP, it is one frame instead of a packet', () => {
  const { asker, other } = askDirectly(true)
  const { frames, packets } = asker.core.takeEffects()
  expect(packets.filter(({ to }) => to.host === other.address.host)).toEqual([])
  expect(frames.map(({ to, frame }) => [to, new FrameReader().push(frame)?.kind])).toEqual([
    [other.address, 'user'],
  ])
})
