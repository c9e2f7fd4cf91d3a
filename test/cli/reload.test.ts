/** How an agent reads its configuration again, with an agent that only notes what it gets. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import type { AgentConfig } from '../../src/config/config.ts'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { runWith } from './fake-environment.ts'

let folder: string
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'proconsul-reload-'))))
afterEach(() => rmSync(folder, { recursive: true }))

const write = (text: string): void => writeFileSync(join(folder, 'a.hcl'), text)

interface Running {
  readonly configs: AgentConfig[]
  reload(): Promise<void>
  hangUp(): void
  /** Resolves with the log. */
  stop(): Promise<string>
  /** Resolves when the agent gets another configuration. */
  next(): Promise<AgentConfig>
}

async function start(...flags: readonly string[]): Promise<Running> {
  const configs: AgentConfig[] = []
  const ended = Promise.withResolvers<void>()
  const up = Promise.withResolvers<() => Promise<void>>()
  let notice: (config: AgentConfig) => void = () => {}
  let hangUp = (): void => {}
  const startAgent: CliEnvironment['startAgent'] = async (config, log, reload) => {
    configs.push(config)
    log.debug('a detail of the start')
    up.resolve(reload)
    return {
      ended: ended.promise,
      leave: async () => {},
      stop: async () => {},
      isLeaving: () => false,
      async reconfigure(next) {
        configs.push(next)
        notice(next)
        await new Promise((resolve) => setImmediate(resolve))
        log.debug('a detail of the reload')
      },
    }
  }
  const onSignal = (signal: string, run: () => void): void => {
    if (signal === 'SIGHUP') hangUp = run
  }
  const argv = [
    'agent',
    '-data-dir',
    join(folder, 'data'),
    '-bind=127.0.66.1',
    `-config-dir=${folder}`,
    ...flags,
  ]
  const outcome = runWith(argv, { startAgent, onSignal })
  return {
    configs,
    reload: await up.promise,
    hangUp: () => hangUp(),
    next: () => new Promise((resolve) => void (notice = resolve)),
    async stop() {
      ended.resolve()
      return (await outcome).stdout
    },
  }
}

test('reloadable settings take effect, and the others are listed', async () => {
  write('node_meta { rack = "1" } datacenter = "dc1"')
  const agent = await start()
  write('node_meta { rack = "2" } datacenter = "dc2" log_level = "debug" service { name = "web" }')
  await agent.reload()
  expect(agent.configs[1]).toMatchObject({ nodeMeta: { rack: '2' }, logLevel: 'debug' })
  expect(agent.configs[1]?.definitions.services[0]?.service.name).toBe('web')
  await agent.reload()
  const log = await agent.stop()
  expect(log).not.toContain('a detail of the start')
  expect(log).toContain('a detail of the reload')
  expect(log).toContain('some changed settings need a restart to take effect: settings=[datacenter]')
})

test('an invalid configuration is rejected with all errors, and the old one stays in effect', async () => {
  write('node_meta { rack = "1" }')
  const agent = await start()
  write('node_mta { rack = "2" } datacenter = "dc 2"')
  await expect(agent.reload()).rejects.toThrow(
    /invalid config key node_mta; did you mean node_meta\?\ndatacenter cannot be "dc 2"/,
  )
  expect(agent.configs).toHaveLength(1)
  write('node_meta { rack = "3" }')
  await agent.reload()
  expect(agent.configs[1]?.nodeMeta).toMatchObject({ rack: '3' })
  await agent.stop()
})

test('SIGHUP reloads the configuration, and logs errors', async () => {
  const agent = await start()
  write('node_meta { rack = "1" }')
  const next = agent.next()
  agent.hangUp()
  expect((await next).nodeMeta).toMatchObject({ rack: '1' })
  write('oops')
  agent.hangUp()
  await expect(agent.reload()).rejects.toThrow('failed to parse')
  expect(await agent.stop()).toContain('could not reload the configuration; the old one stays in effect')
})

test('with auto_reload_config a file that changes is enough', async () => {
  write('node_meta { rack = "1" }')
  const agent = await start('-auto-reload-config')
  const next = agent.next()
  write('node_meta { rack = "changed" }')
  expect((await next).nodeMeta).toMatchObject({ rack: 'changed' })
  await agent.stop()
})

test('it also follows certificates, wherever they are', async () => {
  const elsewhere = mkdtempSync(join(tmpdir(), 'proconsul-reload-'))
  onTestFinished(() => rmSync(elsewhere, { recursive: true }))
  const authority = join(elsewhere, 'ca.pem')
  write(`tls { https { ca_file = "${authority}" } }`)
  const agent = await start('-auto-reload-config')
  const next = agent.next()
  writeFileSync(authority, 'renewed')
  expect((await next).tls.https.caFile).toBe(authority)
  await agent.stop()
})
