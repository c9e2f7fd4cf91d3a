import { expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { MiB } from '../../src/formats/bytes.ts'
import { NamespaceLimit } from '../../src/namespaces/server/limit.ts'
import { StateQuota } from '../../src/server/quota/state-quota.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { Log, setKey } from './log.ts'

const refused = { code: 'limits.state-quota' }
const write = (quota: StateQuota) => quota.admit(setKey('a', 'x'.repeat(200_000)), async () => 'admitted')

/** A single server, whose whole quota is taken by `dev`. */
function fullCluster() {
  const log = new Log('dev', 'prod')
  const { stores } = log
  log.write('default', { type: 'set-metadata', key: 'quota-floor', value: '0/1' })
  for (let at = 0; at < 3_000; at++) log.write('dev', setKey(`${at}`, 'x'.repeat(1_500)))
  const configuration = { servers: [{ id: 'a', voter: true }] }
  const raft = { status: () => ({ role: 'leader', ready: true, leader: 'a', configuration }) }
  const servers = { all: () => [{ id: 'a', node: 'a' }], nameOf: () => 'a' }
  const tools = { clock: new ManualClock(), log: silentLogger, metrics: silentMetrics }
  const shared = { nodeId: 'a', limits: () => ({ stateBytesMax: 4 * MiB }) }
  const total = new StateQuota({ ...shared, ...tools, raft, servers, state: stores.root, stores } as never)
  const prod = new NamespaceLimit(
    { ...shared, tools, group: { raft }, network: { servers } } as never,
    log.store('prod') as never,
    { state: stores.root, quota: total } as never,
  )
  return { log, total, prod }
}

test('a write within the limit of its namespace must also fit the quota of all', async () => {
  const { prod } = fullCluster()
  expect(prod.report().bytes).toBe(MiB)
  await expect(write(prod)).rejects.toMatchObject(refused)
})

test('a large delete in an idle namespace makes room in the others', async () => {
  const { log, total } = fullCluster()
  await expect(write(total)).rejects.toMatchObject(refused)
  log.write('dev', { type: 'kv-delete', key: '', recurse: true, cas: undefined })
  expect(await write(total)).toBe('admitted')
})
