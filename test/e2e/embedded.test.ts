/** Agents inside a Node.js process, as programs and tests start them. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, Server, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { startAgent, type AgentSettings } from '../../src/index.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

async function start(settings?: AgentSettings) {
  const lines: string[] = []
  const agent = await startAgent(settings, { log: (line) => lines.push(line) })
  onTestFinished(() => agent.stop())
  return { agent, lines, client: new Client({ address: agent.address }) }
}

test('agents in one process have data and ports of their own', async () => {
  const [one, other] = await Promise.all([start(), start({ node_name: 'other', datacenter: 'dc9' })])
  await one.client.kv.set('colour', 'green')
  expect((await one.client.kv.get('colour'))?.text).toBe('green')
  expect(await other.client.kv.get('colour')).toBeUndefined()
  expect((await other.client.agent.self()).Config).toMatchObject({ NodeName: 'other', Datacenter: 'dc9' })
  expect(one.lines.join('')).toContain('leader found')
  await one.agent.stop()
  await one.agent.ended
  await expect(one.client.kv.get('colour', { signal: AbortSignal.timeout(500) })).rejects.toThrow()
  expect(await other.client.kv.set('still', 'there')).toBe(true)
})

test('the agent finds other ports if another program takes one of them just before', async () => {
  const thief = createServer()
  onTestFinished(() => void thief.close())
  // The search for free ports ends with this call.
  const close = vi.spyOn(Server.prototype, 'close').mockImplementationOnce(function (this: Server, done) {
    const { port, address } = this.address() as AddressInfo
    close.mockRestore()
    return this.close(() => thief.listen(port, address, done))
  })
  const { agent, client } = await start()
  expect(thief.listening).toBe(true)
  expect(agent.address).not.toContain(`:${(thief.address() as AddressInfo).port}`)
  expect(await client.kv.set('colour', 'green')).toBe(true)
})

test('with a data directory, an agent continues where it stopped', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-embedded-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const host = `${net}.1`
  const settings = { data_dir: folder, server: true, bootstrap_expect: 1, bind_addr: host, client_addr: host }
  const first = await start(settings)
  expect(first.agent.address).toBe(`http://${host}:8500`)
  await eventually('it is written', () => first.client.kv.set('colour', 'green'))
  await first.agent.stop()
  const second = await start(settings)
  await eventually('it is there', async () => (await second.client.kv.get('colour'))?.text === 'green')
})

test('wrong settings are an error that names them', async () => {
  await expect(startAgent({ bootstrap_expect: -1 })).rejects.toThrow('bootstrap_expect')
})

test('a process ends by itself after its agents have stopped', async () => {
  const program = `
    import { startAgent } from ${JSON.stringify(join(import.meta.dirname, '../../src/index.ts'))}
    const agents = await Promise.all([startAgent(), startAgent()])
    await Promise.all(agents.map((agent) => agent.stop()))
    console.log('stopped')`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program])
  expect(stdout).toBe('stopped\n')
})
