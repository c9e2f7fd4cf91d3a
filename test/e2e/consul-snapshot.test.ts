/** Snapshots of real Consul clusters (in test/releases/consul) are restored, and answers are the same as there. */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { common } from '../support/like-consul.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()

vi.stubEnv('PROCONSUL_UNFINISHED_ACL', '1')
const samples = join(import.meta.dirname, '../releases/consul')
const management = '11111111-2222-3333-4444-555555555555'

interface Expected {
  readonly tokens: Readonly<Record<string, string>>
  readonly answers: readonly {
    readonly path: string
    readonly token: string
    readonly status: number
    readonly body: unknown
  }[]
}

test.each(['1.8.7', '1.21.4'])(
  'a snapshot of Consul %s brings all data, tokens and rules',
  async (release) => {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-consul-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const settings = `acl { enabled = true, tokens { initial_management = "${management}" } }`
    const agent = new AgentProcess(`${net}.1`, 'new-1', [
      '-server',
      '-bootstrap-expect=1',
      `-data-dir=${folder}`,
      `-hcl=${settings}`,
    ])
    onTestFinished(() => agent.kill().then(() => {}))
    await agent.start()
    const connection = [`-http-addr=${agent.host}:8500`, `-token=${management}`]
    await eventually('the first token exists', async () => {
      return (await run(['acl', 'token', 'list', ...connection])).code === 0
    })
    const file = join(folder, 'consul.snap')
    copyFileSync(join(samples, `${release}.snap`), file)
    const restored = await run(['snapshot', 'restore', ...connection, file])
    expect(restored).toMatchObject({ code: 0, stdout: 'Restored snapshot\n' })
    if (release === '1.21.4') {
      expect(restored.stderr).toContain('jwt-provider')
      expect(readFileSync(`${file}.not-restored.json`, 'utf8')).toContain('invented-provider')
      // The restore also succeeds if those records cannot be saved.
      rmSync(`${file}.not-restored.json`)
      mkdirSync(`${file}.not-restored.json`)
      const again = await run(['snapshot', 'restore', ...connection, file])
      expect(again).toMatchObject({ code: 0, stderr: expect.stringContaining('they cannot be saved') })
    }

    const { tokens, answers } = JSON.parse(readFileSync(join(samples, `${release}.json`), 'utf8')) as Expected
    const reach = [`-http-addr=${agent.host}:8500`, `-token=${tokens['management']}`]
    const router = await run(['config', 'read', ...reach, '-kind=service-router', '-name=invented-web'])
    expect(router.stdout).toContain('"PathPrefix": "/api"')
    expect(answers.length).toBeGreaterThan(30)
    for (const { path, token, status, body } of answers) {
      // The leader replaces the built-in policies by its own, as in Consul.
      if (path.startsWith('/v1/acl/policy/00000000')) continue
      const [bare = '', query = ''] = path.split('?')
      const headers = { 'X-Consul-Token': tokens[token] as string }
      const reply = await agent.api.request('GET', bare, { query, headers })
      expect([path, token, reply.status]).toEqual([path, token, status])
      if (status !== 200) continue
      expect([path, token, common(body, JSON.parse(reply.body.toString()))]).toEqual([
        path,
        token,
        common(body, body),
      ])
    }
  },
)
