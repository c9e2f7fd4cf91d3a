/** The local services of an agent with the feature, and a mock engine. Time only passes while a test waits. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { Listeners } from '../../../src/base/listeners.ts'
import { engineAddress } from '../../../src/agent/local/docker-engine.ts'
import { type Logger, silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { Boot } from '../../../src/system/boot.ts'
import type { AgentConfig } from '../../../src/config/config.ts'
import { loadConfig } from '../../../src/config/load.ts'
import { docker } from '../../../src/features/docker/feature.ts'
import { openDocker } from '../../../src/features/docker/on-agent.ts'
import { batchMs } from '../../../src/features/docker/reconciler.ts'
import type { AgentPorts } from '../../../src/features/feature.ts'
import { schema } from '../../../src/features/features.ts'
import type { AgentTokens } from '../../../src/ports/agent-tokens.ts'
import type { ConditionSource } from '../../../src/ports/conditions.ts'
import { aWorld } from '../../agent/local/builders.ts'
import type { MemoryCatalog } from '../../agent/local/memory-catalog.ts'
import { MockEngine } from './mock-engine.ts'

export function configOf(hcl: string): AgentConfig {
  const { config, problems } = loadConfig(
    ['-dev', '-node=n1', `-hcl=${hcl}`],
    { name: 'n1', addresses: [] },
    schema,
  )
  if (!config) throw new Error(problems.join('\n'))
  return config
}

export async function aHost(): Promise<{ engine: MockEngine; dataDir: string }> {
  const dataDir = mkdtempSync(join(tmpdir(), 'proconsul-docker-'))
  const engine = new MockEngine(join(dataDir, 'engine.sock'))
  await engine.start()
  onTestFinished(async () => {
    await engine.stop()
    rmSync(dataDir, { recursive: true })
  })
  return { engine, dataDir }
}

interface Options {
  readonly dataDir?: string
  readonly memory?: MemoryCatalog
  readonly boot?: Boot
  readonly hcl?: string
  readonly tokens?: AgentTokens
  readonly isDisabled?: true
}

export async function anAgent(
  engine: MockEngine,
  { dataDir, memory, boot, hcl = '', tokens, isDisabled }: Options = {},
) {
  const config = { ...configOf(hcl), dataDir }
  const {
    clock,
    agent: local,
    catalog,
  } = await aWorld(dataDir, {
    definitions: config.definitions,
    ...(memory && { memory }),
    ...(boot && { boot }),
  })
  const warnings: string[] = []
  const log: Logger = {
    ...silentLogger,
    warn: (_, fields) => warnings.push(Object.values(fields ?? {}).join(': ')),
    child: () => log,
  }
  const sources: ConditionSource[] = []
  const tools = { clock, log, random: seededRandom(1), metrics: silentMetrics }
  const basics = { config, tools, conditions: { add: (source: ConditionSource) => sources.push(source) } }
  const address = engineAddress({ DOCKER_HOST: `unix://${engine.socketPath}` })
  const feature = isDisabled ? await docker.open?.(basics) : openDocker(basics, address)
  local.start()
  const byName = new Map([['default', local]])
  const locals = {
    agentDefault: config.defaultNamespace,
    opened: new Listeners<[string, typeof local]>(),
    names: () => [...byName.keys()].slice(1),
    get: (name: string) => byName.get(name),
    claim: () => () => {},
    async open(name: string) {
      const { agent } = await aWorld(undefined, { clock })
      if (byName.has(name)) return
      agent.start()
      byName.set(name, agent)
      locals.opened.notify(name, agent)
    },
  }
  const stopFeature = feature?.start?.({ local, locals, tokens } as unknown as AgentPorts)
  const stop = async (): Promise<void> => {
    stopFeature?.()
    await local.stop()
  }
  onTestFinished(stop)

  const ids = (): string[] => [...local.services().keys()].toSorted()
  /** The steps are short, so that no request times out while the mock answers it. */
  const until = async (reached: () => boolean): Promise<void> => {
    await clock.advanceUntil(reached, 1)
    clock.advance(batchMs)
  }
  return {
    clock,
    local,
    catalog,
    warnings,
    stop,
    ids,
    /** As `namespace/ID`. */
    placed: () =>
      [...byName]
        .flatMap(([name, each]) => [...each.services().keys()].map((id) => `${name}/${id}`))
        .toSorted()
        .join(' '),
    until,
    has: (...expected: string[]) => until(() => ids().join() === expected.join()),
    conditions: () => sources.flatMap((source) => source()),
    async reload(next: string): Promise<void> {
      const reloaded = configOf(next)
      await local.reconfigure(reloaded)
      feature?.reconfigure?.(reloaded)
    },
  }
}
