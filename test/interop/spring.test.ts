/** A Spring Boot application registers, finds itself, and hears of changed configuration at once. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { directoryOf } from '../cli/kv/world.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { exclusively } from '../support/port-lock.ts'
import { endOf, Program } from './program.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev'])
const host = `${net}.11`
const project = join(import.meta.dirname, 'spring')
let application: Program | undefined

async function get(path: string): Promise<string> {
  const reply = await fetch(`http://${host}:8080${path}`)
  if (!reply.ok) throw new Error(`${path}: ${reply.status}`)
  return reply.text()
}

beforeAll(async () => {
  const built = await exclusively('the repository of Maven', () =>
    endOf('mvn', ['--quiet', '--batch-mode', `--file=${project}`, 'package']),
  )
  if (built.code !== 0) throw new Error(`Maven cannot build the application:\n${built.output}`)
  await agent.start()
  await agent.put('/v1/kv/config/orders/greeting', 'hello 0')
  application = new Program('java', [
    '-Xmx128m',
    '-jar',
    join(project, 'target/orders-1.jar'),
    `--server.address=${host}`,
    `--spring.cloud.consul.host=${agent.host}`,
  ])
  // It starts with more than ten seconds of work.
  await application.ready(() => get('/health'), 300_000)
})
afterAll(async () => {
  await application?.stop()
  await agent.kill()
})
const showOutput = (): void => onTestFailed(() => console.log(agent.output, application?.output))

test('the application is registered, and finds its own instance once it is healthy', async () => {
  showOutput()
  const found = await eventually('it finds itself', async () => {
    const instances = await get('/instances')
    return instances !== '[]' && instances
  })
  expect(found).toBe(`["http://${host}:8080"]`)
})

test('a change arrives while most of the folders that the application watches do not exist', async () => {
  showOutput()
  expect(await get('/greeting')).toBe('hello 0')
  // The application polls four folders in turn, each for up to 55 s. Had it to wait for them, one round would take minutes.
  for (const greeting of ['hello 1', 'hello 2', 'hello 3', 'hello 4', 'hello 5']) {
    await agent.put('/v1/kv/config/orders/greeting', greeting)
    await eventually(`"${greeting}" arrives`, async () => (await get('/greeting')) === greeting, 45_000)
  }
})

test('kv sync keeps a harmless change and rolls back a bad one, and the application recovers', async () => {
  showOutput()
  const sync = (limit: string, duration: string) => {
    const flags = ['-expand=*.yml', '-strip-extension', `-verify=${duration}`, '-grace=5s', '-service=orders']
    const source = directoryOf({ 'orders.yml': `basket:\n  limit: ${limit}\n` })
    return run(['kv', 'sync', `-http-addr=${agent.host}:8500`, ...flags, source, 'config'])
  }
  const untilHealthy = () =>
    eventually(
      'its check passes',
      async () => (await agent.get<unknown[]>('/v1/health/service/orders?passing')).length === 1,
    )
  await untilHealthy()
  expect(await sync('20', '20s')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('1 consumer received'),
  })
  expect(await sync('twenty', '5m')).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('Rolled back'),
  })
  await untilHealthy()
  expect(await get('/health')).toBe('takes 20 items')
})
