/** `examples/swarm.yml`, unchanged, on a swarm of four engines. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { version } from '../../src/base/version.ts'
import { eventually } from '../support/eventually.ts'
import { output } from './engine.ts'

const nodes = [1, 2, 3, 4]
const timeoutMs = 240_000

/** Runs `docker` at the engine of that node. */
type Docker = (node: number, line: string, ...more: readonly string[]) => Promise<string>

/** Each node has the image under the name in the example. The swarm ends with the test. */
async function startSwarm(image: string): Promise<Docker> {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-swarm-'))
  const hosts = spawn(join(import.meta.dirname, 'swarm.sh'), [folder], {
    stdio: ['pipe', 'ignore', 'inherit'],
  })
  const ended = once(hosts, 'exit')
  onTestFinished(async () => {
    hosts.stdin.end()
    await ended
    rmSync(folder, { recursive: true })
  })
  const docker: Docker = async (node, line, ...more) =>
    (await output(['docker', `--host=unix://${folder}/${node}.sock`, ...line.split(' '), ...more])).trim()
  await output(['docker', 'save', `--output=${folder}/image.tar`, image])
  for (const node of nodes) {
    await eventually(`engine ${node} answers`, () => docker(node, 'version'))
    await docker(node, 'load', `--input=${folder}/image.tar`)
    await docker(node, `tag ${image} registry.example.org/proconsul:${version}`)
  }
  await docker(1, 'swarm init --advertise-addr=eth0')
  const token = await docker(1, 'swarm join-token --quiet worker')
  for (const node of nodes.slice(1)) await docker(node, `swarm join --token=${token} 192.168.69.1:2377`)
  return docker
}

export function testSwarmExample(image: () => string): void {
  const asRoot = test.runIf(process.getuid?.() === 0)
  asRoot(
    'the example for Swarm elects a leader, and another when that task is killed',
    { tags: 'full' },
    async () => {
      const docker = await startSwarm(image())
      const servers = nodes.slice(0, 3)
      for (const node of servers) await docker(1, `node update --label-add=proconsul=server node-${node}`)
      await docker(
        1,
        'stack deploy --resolve-image=never proconsul -c',
        join(import.meta.dirname, '../../examples/swarm.yml'),
      )
      const taskOn = (node: number): Promise<string> => docker(node, 'ps --quiet')
      const curl = async (node: number, line: string): Promise<string> =>
        docker(node, `exec ${await taskOn(node)} curl -fsS -m 10 ${line}`)
      const ask = (node: number, path: string): Promise<string> => curl(node, `127.0.0.1:8500/v1/${path}`)
      const threeVote = (): Promise<unknown> =>
        eventually(
          'three healthy servers vote',
          async () => (await ask(4, 'operator/autopilot/health')).includes('"FailureTolerance":1'),
          timeoutMs,
        )
      try {
        await threeVote()
        // The name `server` is a virtual IP, which needs a kernel with IPVS.
        expect(await curl(4, '-X PUT -d green tasks.server:8500/v1/kv/colour')).toBe('true')
        const leader = await eventually('a server leads', async () => {
          const selves = await Promise.all(servers.map((node) => ask(node, 'agent/self')))
          return servers[selves.findIndex((self) => self.includes('"leader":"true"'))]
        })
        await docker(leader, `kill ${await taskOn(leader)}`)
        for (const node of [4, leader])
          expect(await eventually(`node ${node} reads`, () => ask(node, 'kv/colour?raw'), timeoutMs)).toBe(
            'green',
          )
        await threeVote()
      } catch (error) {
        console.log(
          await docker(1, 'stack ps --no-trunc proconsul'),
          await docker(1, 'service logs --tail=30 proconsul_server'),
        )
        throw error
      }
    },
  )
}
