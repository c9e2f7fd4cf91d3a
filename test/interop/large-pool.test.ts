/** The state of a large pool is compressed in segments, which Go must be able to read. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../src/agent/system-clock.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { startPool } from '../../src/gossip/index.ts'
import { encodePushPull } from '../../src/gossip/wire/frame.ts'
import { encodeTags } from '../../src/gossip/wire/serf-messages.ts'
import { claimNet } from '../support/loopback-net.ts'
import { SerfAgent } from './serf-agent.ts'

const net = await claimNet()

test('serf learns a pool of 1,000 members from one join', async () => {
  const host = `${net}.1`
  const address = { bindHost: host, bindPort: 8301, advertiseHost: host, advertisePort: 8301 }
  // The members do not run, so none is probed.
  const timing = { probeIntervalMs: 1e9 }
  const pool = await startPool(
    { clock: systemClock, random: seededRandom(1), log: silentLogger },
    {
      name: 'ours',
      tags: {},
      ...address,
      timing,
      snapshotFile: undefined,
      rejoinAfterLeave: false,
      refuse: () => undefined,
    },
  )
  onTestFinished(() => pool.stop())
  const shared = {
    addr: Buffer.from(`${net}.3`.split('.').map(Number)),
    port: 8301,
    incarnation: 1,
    state: 0,
    vsn: Buffer.of(1, 5, 2, 2, 5, 4),
  }
  const nodes = Array.from({ length: 999 }, (_, at) => ({
    ...shared,
    name: `member-${at}`,
    meta: encodeTags({ id: `${at ** 5}` }),
  }))
  const socket = connect(8301, host).resume()
  socket.write(encodePushPull({ join: true, nodes, userState: Buffer.alloc(0) }))
  await once(socket, 'close')

  const serf = new SerfAgent(`${net}.2`, 'serf', [])
  onTestFinished(() => serf.stop())
  await serf.start()
  await serf.say('join', `${host}:8301`)
  expect(await serf.members()).toHaveLength(1_001)
})
