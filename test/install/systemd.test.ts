/**
 * The Debian package with its unchanged unit under a real systemd. The machine runs a server without
 * `bind_addr`, and its neighbour a client agent.
 */
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { IsolatedHost } from '../interop/isolated-host.ts'
import { eventually } from '../support/eventually.ts'
import { Release } from './release.ts'
import { SystemdMachine } from './systemd-machine.ts'

const lateMs = 20_000
const waiting = 'waiting for an address'
const api = 'http://127.0.0.1:8500/v1'
const curl = 'curl --silent --show-error --fail-with-body --max-time 30'

const release = new Release()
const neighbour = new IsolatedHost()
const machine = new SystemdMachine(neighbour)

const connected = (): Promise<void> => machine.connect()
const journal = (): Promise<string> => machine.run('journalctl --boot --unit proconsul --output cat')
const onNeighbour = (script: string): Promise<string> => neighbour.run('sh', '-ec', script)

async function unit(): Promise<Record<string, string | undefined>> {
  const names = 'Type,ActiveState,MainPID,NRestarts,Result,DropInPaths,TimeoutStartUSec'
  const lines = (await machine.run(`systemctl show --property=${names} proconsul`)).trim().split('\n')
  return Object.fromEntries(lines.map((line) => line.split(/=(.*)/)))
}

const becomesActive = () =>
  eventually('the unit is active', () => machine.run('systemctl is-active proconsul'))
const beginsToWait = () => eventually('the agent waits', async () => (await journal()).includes(waiting))

/** What Docker leaves while no container runs. A bridge that never had a port may report a carrier. */
async function addIdleBridge(): Promise<void> {
  await machine.configureNetwork(`
    ip link add docker0 up type bridge
    ip address add 172.17.0.1/16 dev docker0
    ip link add container master docker0 type veth
    ip link delete container`)
  const state = () => machine.configureNetwork('ip link show docker0')
  await eventually('docker0 has no carrier', async () => (await state()).includes('NO-CARRIER'))
}

/** The neighbour finds the server at its real address, with the key and the healthy service. */
async function servesNeighbour(): Promise<void> {
  const get = async (path: string): Promise<unknown> =>
    JSON.parse(await onNeighbour(`${curl} '${api}/${path}'`))
  const { name, address } = machine
  await eventually('the neighbour is served', async () => {
    expect(await get('agent/members')).toContainEqual(
      expect.objectContaining({ Name: name, Addr: address, Status: 1 }),
    )
    expect(await get('status/peers')).toEqual([`${address}:8300`])
    expect(await get('kv/colour')).toMatchObject([{ Value: btoa('green') }])
    expect(await get('health/service/web?passing')).toMatchObject([{ Node: { Address: address } }])
    return true
  })
  // The catalog would have the service for a while even if the agent had forgotten it.
  expect(JSON.parse(await machine.run(`${curl} ${api}/agent/services`))).toHaveProperty('web')
}

function configure(text: string): void {
  machine.write('/etc/proconsul.d/test.hcl', text)
}

function startNeighbour(): void {
  const flags = [`-bind=${neighbour.address}`, `-retry-join=${machine.address}`, '-retry-interval=1s']
  const program = join(machine.root.folder, 'usr/bin/proconsul')
  neighbour.start(program, ['agent', '-node=neighbour', '-data-dir=/var/lib/proconsul', ...flags])
}

async function install(): Promise<void> {
  copyFileSync(release.file('*.deb'), join(machine.root.folder, 'root/proconsul.deb'))
  await machine.boot(connected)
  await machine.run('dpkg -i /root/proconsul.deb')
  const server = ['server = true', 'bootstrap_expect = 1', `retry_join = ["${neighbour.address}"]`]
  machine.write('/etc/proconsul.d/server.hcl', server.join('\n'))
  startNeighbour()
  // This returns at the notification, so the API must answer at the first attempt.
  await machine.run(`systemctl enable --now proconsul; ${curl} ${api}/agent/self`)
  await machine.run('proconsul services register -name=web -port=80')
  await eventually('a key is written', () => machine.run('proconsul kv put colour green'))
}

async function printLogs(): Promise<void> {
  console.log(machine.console, await journal().catch(String), neighbour.programs[0]?.output)
}

beforeAll(async () => {
  await Promise.all([release.build(), neighbour.ready()])
  await install().catch(async (error: unknown) => {
    await printLogs()
    throw error
  })
})

beforeEach(() => {
  onTestFailed(printLogs)
  onTestFinished(() => configure(''))
})

afterAll(async () => {
  release.remove()
  await machine.remove().finally(() => neighbour.stop())
})

test('the installed unit is active, and its sandbox is in force', async () => {
  const { MainPID, ...properties } = await unit()
  expect(properties).toMatchObject({ Type: 'notify', ActiveState: 'active', NRestarts: '0', DropInPaths: '' })
  await servesNeighbour()
  // In a container, systemd silently leaves out the protections that it is not allowed to set up.
  const status = await machine.run(`cat /proc/${MainPID}/status`)
  for (const line of [/^Uid:\t[1-9]/m, /^CapBnd:\t0+400$/m, /^NoNewPrivs:\t1$/m]) expect(status).toMatch(line)
  const filters = async (pid = '1'): Promise<number> =>
    Number(await machine.run(`sed -n 's/^Seccomp_filters://p' /proc/${pid}/status`))
  expect(await filters(MainPID)).toBeGreaterThan(await filters())
  expect(await machine.run(`cat /proc/${MainPID}/mounts`)).toMatch(/^\S+ \/ \S+ ro,/m)
})

test('a reload applies the settings in the same process, and a restart keeps the data', async () => {
  const { MainPID } = await unit()
  configure('service { name = "db" }')
  await machine.run('systemctl reload proconsul')
  await eventually('db is registered', () => machine.run(`${curl} ${api}/agent/service/db`))
  expect(await unit()).toMatchObject({ ActiveState: 'active', MainPID })

  await machine.run(`systemctl restart proconsul; ${curl} ${api}/agent/self`)
  expect((await unit())['MainPID']).not.toBe(MainPID)
  await servesNeighbour()
})

test('after a reboot with a late network, the agent waits, and then advertises its real address', async () => {
  await machine.reboot()
  await eventually('systemd has started the agent', async () => (await unit())['MainPID'] !== '0')
  const { MainPID } = await unit()
  await sleep(lateMs)
  expect(await unit()).toMatchObject({ ActiveState: 'activating', MainPID })
  await beginsToWait()

  await machine.connect()
  await becomesActive()
  await servesNeighbour()
  // A process chooses its address once, so this one never had another.
  expect(await unit()).toMatchObject({ MainPID, NRestarts: '0' })
  for (const log of [await journal(), neighbour.programs[0]?.output])
    expect(log).not.toMatch(/127\.0\.0\.1:830[0-2]/)
})

test("Docker's idle bridge does not end the wait for an address, but a stop does", async () => {
  await machine.reboot(addIdleBridge)
  await beginsToWait()
  await machine.run('systemctl stop proconsul')
  // An agent that ignored the signal would be killed after TimeoutStopSec, with the result `timeout`.
  const { MainPID, Result } = await unit()
  expect(MainPID).toBe('0')
  expect(['success', 'exit-code']).toContain(Result)

  await machine.connect()
  await machine.run('systemctl start proconsul')
  await servesNeighbour()
})

test('an agent whose host gets its name late waits for it, even beyond the timeout of its unit', async () => {
  await machine.run('mkdir -p /etc/systemd/system.conf.d')
  machine.write('/etc/systemd/system.conf.d/test.conf', `[Manager]\nDefaultTimeoutStartSec=${lateMs / 2}ms\n`)
  machine.write('/etc/hostname', 'localhost\n')
  onTestFinished(() => {
    machine.write('/etc/systemd/system.conf.d/test.conf', '')
    machine.write('/etc/hostname', `${machine.name}\n`)
  })
  await machine.reboot(connected)
  await eventually('the agent waits', async () => (await journal()).includes("waiting for the host's name"))
  const { MainPID } = await unit()
  await sleep(lateMs)
  expect(await unit()).toMatchObject({ ActiveState: 'activating', TimeoutStartUSec: '10s', MainPID })

  await machine.run(`hostname ${machine.name}`)
  await becomesActive()
  await servesNeighbour()
  expect(await unit()).toMatchObject({ MainPID, NRestarts: '0' })
})

test('the agent listens on a bridge without a carrier', async () => {
  configure(String.raw`client_addr = "127.0.0.1 {{ GetInterfaceIP \"docker0\" }}"`)
  await machine.reboot(() => connected().then(addIdleBridge))
  await becomesActive()
  const listeners = await machine.run('ss --listening --numeric --tcp --udp')
  for (const host of ['127.0.0.1', '172.17.0.1'])
    for (const port of [8_500, 8_600]) expect(listeners).toContain(`${host}:${port}`)
  await servesNeighbour()
  expect(await machine.run(`${curl} http://172.17.0.1:8500/v1/kv/colour?raw`)).toBe('green')
})

test('a machine that is cut off during writes starts the agent again, with every acknowledged write', async () => {
  await machine.reboot(connected)
  await servesNeighbour()
  const writer = neighbour.start('curl', [
    ...'--silent --no-progress-meter --parallel --parallel-max 8 --request PUT --data written'.split(' '),
    '--write-out',
    '%{stderr}<%{http_code} %{url}>\n',
    '--output',
    '/dev/null',
    `${api}/kv/cut/[1-1000000]`,
  ])
  const acknowledged = (): string[] =>
    [...writer.output.matchAll(/<200 \S+\/(cut\/\d+)>/g)].map(([, key = '']) => key)
  await eventually('writes are under way', () => acknowledged().length >= 1_000)
  await machine.cutOff()
  // `nsenter` passes on no signal to its child.
  const curlPid = readFileSync(`/proc/${writer.pid}/task/${writer.pid}/children`, 'utf8')
  process.kill(Number.parseInt(curlPid, 10))
  await writer.ended

  await machine.boot(connected)
  await becomesActive()
  await servesNeighbour()
  const entries = JSON.parse(await machine.run(`${curl} ${api}/kv/cut/?recurse`)) as Record<string, string>[]
  const kept = new Set(entries.filter(({ Value }) => Value === btoa('written')).map(({ Key }) => Key))
  expect(acknowledged().filter((key) => !kept.has(key))).toEqual([])
})

const guide = readFileSync(join(import.meta.dirname, '../../docs/secured-cluster.md'), 'utf8')
const [serverFile = '', installation = '', hostFile = ''] = [
  ...guide.replace(/^[^]*^## Run the agents as a service$/m, '').matchAll(/^```\w*\n([^]*?)^```$/gm),
].map(([, text]) => text)

/** Stops the unit, and gives it an empty data directory and only this configuration. */
async function startOver(configuration: string): Promise<void> {
  await machine.run('systemctl stop proconsul; rm -rf /var/lib/proconsul/* /etc/proconsul.d/server.hcl')
  machine.write('/etc/proconsul.d/proconsul.hcl', configuration)
}

test('a server reads its cluster key where the guide puts it', async () => {
  await startOver(serverFile.replace('= 3', '= 1').replace(/^retry_join.*/m, ''))
  await machine.run(`cd /root; proconsul keygen -cluster -out=cluster.key\n${installation}`)
  const invite = 'proconsul invite create -token-file=/var/lib/proconsul/operator.token'
  expect(await eventually('an invitation is created', () => machine.run(invite))).toContain('pci1_')
  await expect(machine.run('proconsul kv put colour red')).rejects.toThrow('Permission denied')
})

test('a host reads its invitation there, and restarts without it', async () => {
  await startOver(hostFile)
  const program = join(machine.root.folder, 'usr/bin/proconsul')
  await neighbour.run(program, 'leave')
  await neighbour.programs[0]?.ended
  await neighbour.run(program, 'keygen', '-cluster', '-out=/var/lib/cluster.key')
  const flags = ['-server', '-bootstrap-expect=1', '-node=neighbour', `-bind=${neighbour.address}`]
  neighbour.start(program, [
    'agent',
    ...flags,
    '-data-dir=/var/lib/s',
    '-cluster-key-file=/var/lib/cluster.key',
  ])
  const asOperator = (command: string): Promise<string> =>
    onNeighbour(`${program} ${command} -token-file=/var/lib/s/operator.token 2>/dev/null`)
  machine.write(
    '/root/invite',
    await eventually('an invitation is created', () => asOperator('invite create')),
  )
  await machine.run(`cd /root\n${installation.replaceAll('cluster.key', 'invite')}`)
  await machine.run('rm /etc/proconsul/invite; systemctl restart proconsul')
  await eventually('the host is listed', async () => /^machine +alive /m.test(await asOperator('host list')))
})
