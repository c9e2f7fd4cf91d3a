/** The responders of the ordinary port and of the listeners for namespaces. */
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import { openSource } from '../../src/dns/source.ts'
import { startDns, type DnsParts } from '../../src/dns/start.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { DnsClient } from '../support/dns-client.ts'
import { claimNet } from '../support/loopback-net.ts'
import { usualConfig } from './dns-world.ts'

test('a change of rights clears the cached answers of every listener', async () => {
  const net = await claimNet()
  const { registry, clock, api } = registryWorld()
  await ask(api, 'PUT /v1/catalog/register', { body: { Node: 'n1', Address: '10.0.0.1' } })
  let cachedAnswers: (() => unknown) | undefined
  let changeRights: (() => void) | undefined
  const parts: DnsParts = {
    registry,
    clock,
    handler: api,
    random: seededRandom(1),
    log: silentLogger,
    metrics: {
      ...silentMetrics,
      gauge(name, read) {
        if (name === 'dns.answers') cachedAnswers = read
      },
    },
    declaredNames: [],
    listeners: ['dev', 'prod'].map((namespace, at) => ({ namespace, host: `${net}.${at + 2}`, port: 8600 })),
    openSource(given, config, onRightsChange) {
      changeRights = onRightsChange
      const source = openSource(given, config, onRightsChange)
      return { ...source, forListener: () => source.directory }
    },
  }
  const dns = await startDns(parts, { ...usualConfig, hosts: [`${net}.1`], port: 8600 }, 'dc1')
  onTestFinished(() => dns.stop())
  for (const host of [1, 2, 3])
    await new DnsClient(`${net}.${host}`).ask({ name: 'n1.node.consul', type: 'A' })
  expect(cachedAnswers?.()).toBe(3)
  changeRights?.()
  expect(cachedAnswers?.()).toBe(0)
})
