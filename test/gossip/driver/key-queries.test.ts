import { expect, test } from 'vitest'
import { manageKeys } from '../../../src/gossip/driver/key-queries.ts'
import { asFingerprint } from '../../../src/gossip/driver/keyring.ts'
import type { GossipPool } from '../../../src/gossip/index.ts'
import { encodeKeyAnswer } from '../../../src/gossip/wire/key-messages.ts'
import { Network } from '../support/network.ts'

test.each([1, 3, 14])(
  '%i silent members with long names do not prevent answers from the others',
  async (count) => {
    const network = new Network(41)
    const { core } = network.add('asker')
    for (let at = 0; at < count; at++)
      network.join(network.add(`${'long-'.repeat(20)}${at}`), network.hosts[0]!)
    const asked: (readonly string[] | undefined)[] = []
    const query: GossipPool['query'] = (question, listener) => {
      asked.push(question.nodes)
      const over = new Promise<void>((resolve) => core.serf.queries.ask(question, listener, resolve))
      network.run(10_000)
      return over
    }
    const report = await manageKeys(
      { members: () => core.serf.members(), query },
      { kind: 'list', key: '', relayFactor: 0 },
    )
    expect(report).toMatchObject({ members: count + 1, answered: 0 })
    expect(asked.length).toBe(count < 10 ? 2 : 1)
  },
)

const key = Buffer.alloc(32, 7).toString('base64')

test.each([
  ['in full', key, asFingerprint(key)],
  ['by its fingerprint', asFingerprint(key), key],
])(
  'a key that a member uses is not removed, even if only the request names it %s',
  async (_, removed, primaryKey) => {
    const { core } = new Network(41).add('only')
    const asked: string[] = []
    const query: GossipPool['query'] = ({ name }, listener) => {
      asked.push(name)
      const payload = encodeKeyAnswer({ result: true, message: '', keys: [primaryKey], primaryKey })
      listener.onAnswer?.({ from: 'only', payload })
      return Promise.resolve()
    }
    const report = await manageKeys(
      { members: () => core.serf.members(), query },
      { kind: 'remove', key: removed, relayFactor: 0 },
    )
    expect(report.remarks.get('only')).toContain('Removing the primary key is not allowed')
    expect(asked).toEqual(['_serf_list-keys'])
  },
)
