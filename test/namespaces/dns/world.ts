import { onTestFinished } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { Listeners } from '../../../src/base/listeners.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { openPort, type PortRule } from '../../../src/domain/namespace.ts'
import { Shutdown } from '../../../src/base/shutdown.ts'
import { openSources } from '../../../src/namespaces/dns/sources.ts'
import { replyOf } from '../../../src/ports/request.ts'
import { dnsWorld, usualConfig } from '../../dns/dns-world.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { decodeReply, encodeQuestion, type TypeName } from '../../support/dns-client.ts'

/** The addresses of `default` are in 10.0.0.0/24, those of dev in 10.0.1.0/24, and those of prod in 10.0.2.0/24. */
export async function namespacedDns(port: string | PortRule) {
  const worlds = { default: registryWorld(), dev: registryWorld(), prod: registryWorld() }
  const register = (name: keyof typeof worlds, Node: string, Address: string, more = {}) =>
    ask(worlds[name].api, 'PUT /v1/catalog/register', { body: { Node, Address, ...more } })
  const NodeMeta = { 'consul-network-segment': '' }
  await register('default', 'server', '10.0.0.1', { NodeMeta, Service: { Service: 'consul' } })
  await register('default', 'external', '10.0.0.2', { Service: { Service: 'only-default' } })
  await register('default', 'mysql', '10.0.0.3', { NodeMeta })
  await register('prod', 'mysql', '10.0.2.3')
  for (const [at, name] of (['default', 'dev', 'prod'] as const).entries())
    await register(name, 'app', `10.0.${at}.9`, { Service: { Service: 'web', Port: 80 } })

  const tools = {
    clock: worlds.default.clock,
    log: silentLogger,
    metrics: silentMetrics,
    random: seededRandom(1),
  }
  const [shutdown, changes] = [new Shutdown(), new Listeners<[string]>()]
  const open = new Map(
    Object.entries(worlds).map(([name, { registry, api }]) => [
      name,
      { content: { registry, handler: api }, scope: { tools, shutdown } },
    ]),
  )
  const source = openSources(
    {
      rule: typeof port === 'string' ? openPort(port) : port,
      views: { changes, get: (name: string) => open.get(name) } as never,
      partsOf: (content) => content as never,
      uncached: async (request) =>
        open.get(request.namespace)?.content.handler(request) ??
        replyOf(failure('namespace.unknown', { name: request.namespace })),
    },
    { ...tools, registry: worlds.default.registry, handler: worlds.default.api },
    usualConfig,
    () => {},
  )
  shutdown.push(() => source.stop())
  onTestFinished(() => shutdown.run())
  const refused: string[] = []
  const { responder } = dnsWorld(
    {},
    { world: worlds.default, directory: source.directory, onRefusal: (name) => refused.push(name) },
  )
  return {
    worlds,
    register,
    refused,
    stop: () => shutdown.run(),
    remove: (name: string) => (open.delete(name), changes.notify(name)),
    /** Takes a name without the domain, or an address. */
    async dig(text: string, type: TypeName = 'A') {
      const question = /^\d+\./.test(text)
        ? { name: `${text.split('.').toReversed().join('.')}.in-addr.arpa`, type: 'PTR' as const }
        : { name: `${text}.consul`, type }
      const { code, answers } = decodeReply(await responder.answerLater(encodeQuestion(question), false))
      return (
        { 2: 'SERVFAIL', 3: 'NXDOMAIN' }[code] ?? answers.map(({ data }) => data.replace(/\.$/, '')).join()
      )
    },
  }
}
