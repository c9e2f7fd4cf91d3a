/** A client that an ordinary generator makes from the API description. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const root = join(import.meta.dirname, '../..')
const hasPython = spawnSync('python3', ['-c', 'import ensurepip']).status === 0

test.runIf(hasPython)('a generated Python client registers, watches and discovers a service', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-generated-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const agent = new AgentProcess(`${await claimNet()}.1`, 'generated', ['-dev'])
  onTestFinished(async () => {
    await agent.kill()
  })
  const bin = join(folder, 'venv/bin')
  const environment = {
    PATH: `${bin}:${process.env['PATH']}`,
    PYTHONPATH: folder,
    CONSUL_HTTP_ADDR: `${agent.host}:8500`,
  }
  const outputOf = async (program: string, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(args, environment, program)
    expect(code, stdout + stderr).toBe(0)
    return stdout
  }

  await outputOf('python3', '-m', 'venv', join(folder, 'venv'))
  await outputOf(join(bin, 'pip'), 'install', '--quiet', 'openapi-python-client==0.29.1')
  const paths = [`--path=${root}/docs/api/openapi.json`, `--output-path=${folder}/proconsul_client`]
  await outputOf(join(bin, 'openapi-python-client'), 'generate', '--meta=none', '--fail-on-warning', ...paths)

  await agent.start()
  await eventually('it leads', () => agent.put('/v1/kv/ready'))
  const output = await outputOf(join(bin, 'python'), join(root, 'examples/openapi/discover.py'))
  expect(output).toBe(`registered, 0 healthy\nfound ${agent.host}:8080\n`)
  expect(await agent.get('/v1/agent/services')).toEqual({})
})
