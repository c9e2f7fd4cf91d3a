/** The commands that `docs/access-control.md` shows for jobs of a GitLab server, as they are written there. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { Issuer } from '../features/acl/issuers.ts'
import { AgentProcess, proconsul, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const page = readFileSync(join(import.meta.dirname, '../../docs/access-control.md'), 'utf8')
const [, section = ''] = page.split('## Log in with a JWT')
const [setUp = '', inTheJob = ''] = Array.from(section.matchAll(/^```\n([^]*?)^```$/gm), ([, text]) => text)

const management = '11111111-2222-3333-4444-555555555555'
const acl = `enabled = true default_policy = "deny" tokens { initial_management = "${management}" }`
const agent = new AgentProcess(`${net}.1`, 's1', ['-dev', `-hcl=acl { ${acl} }`])
const issuer = new Issuer()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-login-'))

beforeAll(() => Promise.all([agent.start(), issuer.start()]))
afterAll(async () => {
  await Promise.all([agent.kill(), issuer.stop()])
  rmSync(folder, { recursive: true })
})

function shell(commands: string, token = ''): Promise<Outcome> {
  const environment = {
    PATH: `${dirname(proconsul)}:${process.env['PATH']}`,
    CONSUL_HTTP_ADDR: `${agent.host}:8500`,
    CONSUL_HTTP_TOKEN: token,
  }
  return run(['-e', '-c', `cd ${folder}\n${commands}`], environment, 'sh')
}

test('a job logs in with its JWT, writes what its project may write, and logs out', async () => {
  onTestFailed(() => console.log(agent.output))
  const headers = { 'x-consul-token': management }
  await eventually('there are tokens', async () => {
    return (await agent.api.request('GET', '/v1/acl/tokens', { headers })).status === 200
  })
  const policy = `proconsul acl policy create -name=deploy-7 -rules='key "shop/version" { policy = "write" }'\n`
  const made = await shell(policy + setUp.replace('https://gitlab.example.com', issuer.url), management)
  expect(made).toMatchObject({ code: 0, stderr: '' })

  const claims = {
    iss: issuer.url,
    aud: 'proconsul',
    project_id: '7',
    ref: 'main',
    ref_type: 'branch',
    ref_protected: 'true',
  }
  const times = { iat: 0, exp: 3_600 }
  writeFileSync(join(folder, 'job.jwt'), await issuer.issue(claims, times))
  expect(await shell(inTheJob)).toMatchObject({ code: 0, stdout: 'Success! Data written to: shop/version\n' })
  const value = await agent.api.request('GET', '/v1/kv/shop/version', { query: 'raw', headers })
  expect(value.body.toString()).toBe('7')

  writeFileSync(join(folder, 'job.jwt'), await issuer.issue({ ...claims, ref_type: 'tag' }, times))
  expect(await shell(inTheJob)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Permission denied'),
  })
})
