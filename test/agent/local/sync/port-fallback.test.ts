import { expect, test } from 'vitest'
import { openLocalAgent } from '../../../../src/agent/local/open.ts'
import { codeHeader } from '../../../../src/base/error-code.ts'
import { type Logger, silentLogger } from '../../../../src/base/logger.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import type { ApiHandler } from '../../../../src/ports/request.ts'
import { registryWorld } from '../../../support/api-world.ts'
import { aDefinition, aService, nothingDefined, ttl, usualChecks } from '../builders.ts'

test.each(['cluster.too-old', 'api.bad-request'] as const)(
  'after %s, the catalog gets the default port at once, and the others after the upgrade',
  async (code) => {
    const { api, clock, registry } = registryWorld()
    let refusals = 0
    let isOld = true
    const catalog: ApiHandler = async (request) => {
      if (!isOld || !request.body.includes('"Ports"')) return api(request)
      refusals += 1
      return { status: 400, headers: codeHeader({ code }), body: Buffer.from('no ports') }
    }
    const lines: string[] = []
    const note = (line: string): void => {
      if (line.includes('catalog')) lines.push(line)
    }
    const log: Logger = { ...silentLogger, info: note, warn: note, child: () => log }
    const node = {
      nodeName: 'n1',
      nodeId: '',
      datacenter: 'dc1',
      address: '10.0.0.1',
      taggedAddresses: {},
      nodeMeta: {},
    }
    const agent = await openLocalAgent(
      { clock, random: seededRandom(1), log, wallNowMs: () => 0, catalog, clusterSize: () => 1 },
      { ...node, dataDir: undefined, checks: usualChecks, definitions: nothingDefined },
    )
    agent.start()
    const ports = [{ name: 'http', port: 80, isDefault: true }]
    await agent.registerService(aService('web', { port: 80, ports }), [aDefinition(ttl(600_000))], false)
    agent.updateCheck('service:web', 'passing', '')
    await agent.settled()
    const stored = () => registry.state.catalog.service('n1', 'web')
    expect([stored()?.port, stored()?.ports, refusals]).toEqual([80, undefined, 1])
    expect(registry.state.catalog.check('n1', 'service:web')?.status).toBe('passing')
    await agent.syncAll()
    expect(refusals).toBe(2)
    isOld = false
    await agent.syncAll()
    expect(stored()?.ports).toEqual(ports)
    expect(lines).toEqual([expect.stringContaining('only has the default port')])
    await agent.stop()
  },
)
