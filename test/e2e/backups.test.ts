/** Two snapshot agents for one cluster: one takes the backups, the other takes over. */
import { spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-backups-'))
const server = new AgentProcess(`${net}.1`, 'server-1', ['-dev'])
const client = new AgentProcess(`${net}.2`, 'app-1', [
  `-data-dir=${join(folder, 'app-1')}`,
  `-join=${server.host}`,
])
const running: SnapshotAgentProcess[] = []

/** Like `AgentProcess`, for `snapshot agent`. */
class SnapshotAgentProcess {
  output = ''
  readonly ended: Promise<number | null>
  readonly #child: ReturnType<typeof spawn>

  constructor(agent: AgentProcess, ...flags: readonly string[]) {
    const args = ['snapshot', 'agent', `-http-addr=${agent.host}:8500`, '-interval=1s', ...flags]
    this.#child = spawn(proconsul, args, { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#child.stderr?.on('data', (chunk) => (this.output += String(chunk)))
    this.ended = new Promise((resolve) => this.#child.on('exit', resolve))
    running.push(this)
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.#child.kill(signal)
    return this.ended
  }
}

beforeAll(async () => {
  await Promise.all([server.start(), client.start()])
})
afterAll(async () => {
  await Promise.all(running.map((agent) => agent.stop('SIGKILL')))
  await Promise.all([server.kill(), client.kill()])
  rmSync(folder, { recursive: true })
})

interface Check {
  readonly Node: string
  readonly Name: string
  readonly Status: string
  readonly Output: string
}

const checks = (): Promise<Check[]> => server.get('/v1/health/checks/consul-snapshot')
const find = (all: readonly Check[], node: string, name: string): Check | undefined =>
  all.find(({ Node, Name }) => Node === node && Name === `Consul Snapshot Agent ${name}`)

test('an instance that cannot save leaves the backups to another, and the catalog shows the last good one', async () => {
  onTestFailed(() => console.log(running.map(({ output }) => output).join('\n')))
  writeFileSync(join(folder, 'file'), '')
  const failing = new SnapshotAgentProcess(
    server,
    `-local-path=${join(folder, 'file/backups')}`,
    '-max-failures=2',
  )
  await eventually('it fails', () => /Leaving the backups to another instance/.test(failing.output))
  const backups = join(folder, 'backups')
  const metrics = `${client.host}:9107`
  const good = new SnapshotAgentProcess(
    client,
    `-local-path=${backups}`,
    '-retain=2',
    `-metrics-addr=${metrics}`,
  )
  await eventually('three backups are saved', () => good.output.split('Saved and verified').length > 3)
  expect(readdirSync(backups).length).toBeLessThanOrEqual(3)

  await eventually('the catalog shows a good backup', async () => {
    const check = find(await checks(), 'app-1', 'Saving Snapshots')
    return /^Last good backup: consul-\d+\.snap/.test(check?.Output ?? '')
  })
  expect(find(await checks(), 'server-1', 'Alive')).toMatchObject({ Status: 'passing' })
  await eventually('so do the metrics', async () => {
    const shown = await (await fetch(`http://${metrics}/metrics`)).text()
    expect(shown).toMatch(/^proconsul_backup_active 1$/m)
    expect(shown).toMatch(/^proconsul_backup_last_success_timestamp_seconds \d+\.?\d*$/m)
    return true
  })

  expect(await good.stop()).toBe(0)
  const [newest = ''] = readdirSync(backups).toSorted().toReversed()
  expect((await run(['snapshot', 'inspect', join(backups, newest)])).code).toBe(0)
  await eventually('the other instance is active again', async () => {
    const all = await checks()
    return !find(all, 'app-1', 'Alive') && find(all, 'server-1', 'Saving Snapshots')?.Status === 'critical'
  })
  expect(await failing.stop()).toBe(0)
  await eventually('no instance is left', async () => (await checks()).length === 0)
})
