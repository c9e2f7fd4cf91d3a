/** Servers that know each other only by one address, behind which all agents stand in turn, as in Docker Swarm. */
import { connect, createServer, type Server } from 'node:net'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-shared-'))
const agent = (number: number, name: string, ...flags: string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, name, [
    `-data-dir=${join(folder, name)}`,
    '-retry-interval=1s',
    ...flags,
  ])
/** Each finds the others through an address of its own, which leads to these in turn. */
const doors: Server[] = []
const server = (number: number, ...behind: readonly number[]): AgentProcess => {
  let calls = 0
  const door = createServer((socket) => {
    const host = `${net}.${behind[Math.min(calls++, behind.length - 1)]}`
    const onward = connect(8301, host)
    socket.pipe(onward).pipe(socket)
    for (const end of [socket, onward])
      end.on('error', () => {
        socket.destroy()
        onward.destroy()
      })
  })
  door.listen(8301, `${net}.${100 + number}`)
  doors.push(door)
  return agent(number, `s${number}`, '-server', '-bootstrap-expect=3', `-retry-join=${net}.${100 + number}`)
}
const client = agent(9, 'web')
const servers = [server(1, 9, 9, 2), server(2, 3), server(3, 2)]

afterAll(async () => {
  for (const door of doors) door.close()
  await Promise.all([client, ...servers].map((each) => each.kill()))
  rmSync(folder, { recursive: true })
})

test('a server that reached a client first continues until it has found the others', async () => {
  onTestFailed(() =>
    console.log(...[client, ...servers].map(({ name, output }) => `\n--- ${name}\n${output}`)),
  )
  await client.start()
  await Promise.all(servers.map((each) => each.start()))
  await eventually('they have formed a cluster', async () => {
    const peers = await Promise.all(servers.map((each) => each.get<string[]>('/v1/status/peers')))
    return peers.every(({ length }) => length === 3)
  })
  await eventually('its log says what it waited for', () =>
    servers[0]?.output.includes('no cluster yet: found 1 of 3 servers: s1'),
  )
})
