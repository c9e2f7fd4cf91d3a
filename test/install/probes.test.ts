/** The probes of the example for Kubernetes, against a server with access control. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { Folder } from '../interop/program.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

interface Container {
  readonly readinessProbe: { readonly exec: { readonly command: readonly string[] } }
  readonly livenessProbe: { readonly httpGet: { readonly path: string } }
}

const example = readFileSync(join(import.meta.dirname, '../../examples/kubernetes.yaml'), 'utf8')
const { spec } = parseAllDocuments(example).at(-1)!.toJS() as {
  spec: { template: { spec: { containers: [Container] } } }
}
const [{ readinessProbe, livenessProbe }] = spec.template.spec.containers

test('a server is alive without a token or a leader, and stays ready when it loses the leader', async () => {
  const net = await claimNet()
  const folder = new Folder()
  const serverAt = (at: number): AgentProcess =>
    new AgentProcess(`${net}.${at}`, `server-${at}`, [
      '-server',
      '-bootstrap-expect=2',
      `-retry-join=${net}.1`,
      `-data-dir=${join(folder.path, String(at))}`,
      '-hcl=acl { enabled = true, default_policy = "deny" }',
    ])
  const [server, other] = [serverAt(1), serverAt(2)]
  onTestFinished(async () => {
    await Promise.all([server.kill(), other.kill()])
    folder.remove()
  })
  const [program, ...args] = readinessProbe.exec.command.map((word) =>
    word.replaceAll('127.0.0.1', server.host).replaceAll('/tmp/', `${folder.path}/`),
  )
  const probe = async () => ({
    isAlive: (await server.api.request('GET', livenessProbe.httpGet.path)).status === 200,
    isReady: (await run(args, { no_proxy: '*' }, program)).code === 0,
  })
  await server.start()
  expect(await probe()).toEqual({ isAlive: true, isReady: false })
  await other.start()
  await eventually('it is ready', async () => (await probe()).isReady)
  await other.kill()
  await eventually('it has no leader', async () => (await server.get('/v1/status/leader')) === '')
  expect(await probe()).toEqual({ isAlive: true, isReady: true })
  await server.kill()
  expect((await run(args, { no_proxy: '*' }, program)).code).toBe(1)
})
