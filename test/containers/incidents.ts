/** Containers die in every way beside a client agent, and a receiver gets the messages. One of the ways takes a minute. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Receiver } from '../support/receiver.ts'
import { output } from './engine.ts'

const image = `proconsul-test-${process.pid}-busybox`
const docker = (...args: readonly string[]): Promise<string> => output(['docker', ...args])

interface Message {
  readonly Event: string
  readonly Title: string
  readonly Text: string
  readonly Services: readonly { readonly Name: string }[]
}

interface Scene {
  readonly host: string
  readonly api: Client
  readonly about: (service: string) => readonly Message[]
}

/** Needs an engine that runs. */
export async function playIncidents(): Promise<void> {
  const [net, folder] = [await claimNet(), mkdtempSync(join(tmpdir(), 'proconsul-incidents-'))]
  const receiver = await Receiver.start()
  // A restart loop needs its third crash before `for` has passed, or it is announced as gone instead.
  const watch = `type = "health_changes", filter = "Status == critical", for = "15s", http_handler_config { path = "${receiver.origin}" }`
  const server = new AgentProcess(`${net}.1`, 'server', [
    '-dev',
    '-log-level=info',
    `-hcl=watches = [{ ${watch} }]`,
  ])
  const flags = [`-data-dir=${folder}/data`, `-join=${server.host}`, '-hcl=docker { register = true }']
  const agent = new AgentProcess(`${net}.2`, 'host', flags)
  const messages = (): readonly Message[] => receiver.bodies<Message>()
  const scene: Scene = {
    host: agent.host,
    api: new Client({ address: `${server.host}:8500` }),
    about: (service) => messages().filter(({ Services }) => Services.some(({ Name }) => Name === service)),
  }
  try {
    await Promise.all([importImage(`${folder}/root`), server.start()])
    await eventually('the server accepts writes', () => scene.api.health.dismiss('none').then(() => true))
    await agent.start()
    const incidents = [expire, deploy, kill, runOutOfMemory, failAndCrash, exitAtOnce, restartInLoop, abandon]
    // None may go on starting containers after a failure.
    for (const each of await Promise.allSettled(incidents.map((incident) => incident(scene))))
      if (each.status === 'rejected') throw each.reason
    await stopAgent(scene, agent)
    await review(scene, server)
  } catch (error) {
    console.log(server.output, agent.output, messages(), await scene.api.health.history({ states: true }))
    throw error
  } finally {
    await Promise.all([agent.kill(), server.kill()])
    receiver.stop()
    const containers = (await docker('ps', '--all', '--quiet', `--filter=label=${image}`)).split('\n')
    if (containers[0]) await docker('rm', '--force', ...containers.filter(Boolean))
    await docker('image', 'rm', '--force', image)
    rmSync(folder, { recursive: true, force: true })
  }
}

async function importImage(root: string): Promise<void> {
  const script = `"$1" "$2" "$(command -v busybox)" busybox sh && tar --create --directory "$2" . | docker import - "$3"`
  await output([
    'sh',
    '-c',
    script,
    'sh',
    join(import.meta.dirname, '../../scripts/package/copy-tools.sh'),
    root,
    image,
  ])
}

const forever = 'while :; do busybox sleep 1; done'
/** It is healthy until `/tmp/ill` exists. */
const healthCheck = ['--health-interval=1s', '--health-retries=1', '--health-cmd=busybox test ! -e /tmp/ill']

/** Returns the ID of the container. */
async function start(
  service: string,
  flags: readonly string[] = [],
  script = forever,
  port = 80,
): Promise<string> {
  const labels = [image, `SERVICE_NAME=${service}`, `SERVICE_PORT=${port}`].map((each) => `--label=${each}`)
  return (
    await docker(
      'run',
      '--detach',
      '--network=host',
      ...labels,
      ...flags,
      image,
      'busybox',
      'sh',
      '-c',
      script,
    )
  ).trim()
}

function reaches({ api }: Scene, service: string, filter: string): Promise<unknown> {
  const look = async (): Promise<boolean> =>
    (await api.health.timelines('services', { gone: true, service, filter })).length > 0
  return eventually(`${service} has ${filter}`, look)
}

/** The slowest message follows a deregistration after a minute. */
function announced({ about }: Scene, service: string, event: string): Promise<Message> {
  return eventually(
    `the ${event} of ${service}`,
    () => about(service).find(({ Event }) => Event === event),
    2 * timeoutMs,
  )
}

async function startAndFail(scene: Scene, service: string): Promise<string> {
  const id = await start(service, healthCheck)
  await reaches(scene, service, 'State == passing')
  await docker('exec', id, 'busybox', 'touch', '/tmp/ill')
  await announced(scene, service, 'failure')
  return id
}

/** Each release needs a while to listen, and fails its checks while it shuts down. */
async function deploy(scene: Scene): Promise<void> {
  const release = (port: number, flags: readonly string[]): Promise<string> => {
    const end = `trap 'busybox sleep 1; kill $server; busybox touch /tmp/ill; busybox sleep 1.5; exit 1' TERM`
    const serve = `busybox sleep 2; busybox httpd -f -p ${scene.host}:${port} & server=$!`
    const probe = ['--label=SERVICE_CHECK_TCP=true', '--label=SERVICE_CHECK_INTERVAL=1s']
    return start('rolling', [...probe, ...flags], `${serve}; ${end}; wait`, port)
  }
  const first = await release(8001, [])
  await reaches(scene, 'rolling', 'Instances.Passing == 1')
  const second = await release(8002, healthCheck)
  await reaches(scene, 'rolling', 'Instances.Passing == 2')
  await docker('stop', first, second)
  await release(8003, healthCheck)
  await reaches(scene, 'rolling', 'Instances.Passing == 1 and Instances.Total == 1')
}

async function kill(scene: Scene): Promise<void> {
  const id = await start('killed')
  await reaches(scene, 'killed', 'State == passing')
  await docker('kill', id)
  expect((await announced(scene, 'killed', 'gone')).Text).toContain('was killed (exit code 137)')
}

async function untilEvent(id: string, event: string): Promise<void> {
  const filters = [`--filter=container=${id}`, `--filter=event=${event}`]
  const events = spawn('docker', ['events', '--since=5m', ...filters])
  try {
    await once(events.stdout, 'data', { signal: AbortSignal.timeout(timeoutMs) })
  } finally {
    events.kill()
  }
}

/** containerd can drop or delay the `oom` event of a container that exits immediately, so the shell outlives its child. */
async function runOutOfMemory(scene: Scene): Promise<void> {
  const untilFile = (name: string): string => `until [ -e /tmp/${name} ]; do busybox sleep 0.1; done`
  const allocate = 'busybox dd if=/dev/zero of=/dev/null bs=64M count=1'
  const script = `${untilFile('ill')}; ${allocate}; code=$?; ${untilFile('reported')}; exit $code`
  const id = await start('hungry', ['--memory=16m', '--memory-swap=16m'], script)
  await reaches(scene, 'hungry', 'State == passing')
  await docker('exec', '--detach', id, 'busybox', 'touch', '/tmp/ill')
  await untilEvent(id, 'oom')
  await docker('exec', '--detach', id, 'busybox', 'touch', '/tmp/reported')
  expect((await announced(scene, 'hungry', 'gone')).Text).toContain('ran out of memory (exit code 137)')
}

async function failAndCrash(scene: Scene): Promise<void> {
  await docker('kill', await startAndFail(scene, 'ill'))
  await announced(scene, 'ill', 'gone')
}

async function exitAtOnce(scene: Scene): Promise<void> {
  await start('broken', [], 'exit 3')
  expect((await announced(scene, 'broken', 'gone')).Text).toContain('exited (exit code 3)')
}

async function restartInLoop(scene: Scene): Promise<void> {
  const id = await start(
    'looping',
    ['--restart=always', '--label=SERVICE_CHECK_TCP=true'],
    'busybox sleep 1; exit 1',
  )
  await reaches(scene, 'looping', 'State == flapping')
  await eventually('the outage of looping', () => scene.about('looping').length > 0)
  await docker('rm', '--force', id)
}

async function expire(scene: Scene): Promise<void> {
  await start('expiring', ['--label=SERVICE_CHECK_TTL=1s', '--label=SERVICE_CHECK_DEREGISTER_AFTER=1m'])
  expect((await announced(scene, 'expiring', 'gone')).Text).toContain('DeregisterCriticalServiceAfter')
}

async function abandon(scene: Scene): Promise<void> {
  await startAndFail(scene, 'abandoned')
}

async function stopAgent(scene: Scene, agent: AgentProcess): Promise<void> {
  const strips = await scene.api.health.timelines('services', { service: 'rolling' })
  expect(strips).toMatchObject([{ State: 'passing', Strip: expect.stringMatching(/^-+s?p+$/) }])
  await agent.kill('SIGTERM')
  await announced(scene, 'abandoned', 'gone')
}

async function review({ about, api }: Scene, { host }: AgentProcess): Promise<void> {
  const events = (service: string): string =>
    about(service)
      .map(({ Event }) => Event)
      .join()
  expect(['rolling', 'killed', 'hungry', 'broken'].map(events)).toEqual(['', 'gone', 'gone', 'gone'])
  expect(['ill', 'expiring', 'abandoned'].map(events)).toEqual(Array(3).fill('failure,gone'))
  expect(events('looping')).toMatch(/^(failure|gone)(,gone)?$/)
  const deployment = await api.health.history({ service: 'rolling', states: true })
  expect(deployment.filter(({ Status }) => Status === 'critical')).toEqual([])
  expect(deployment.flatMap(({ Cause }) => Cause || [])).toEqual(['stopped', 'stopped'])

  const command = async (...args: readonly string[]): Promise<string> =>
    (await run(['health', ...args], { CONSUL_HTTP_ADDR: `${host}:8500` })).stdout
  expect(await command('services', '-failing')).toMatch(
    /^killed +gone .* 0 of 0 +crashed on host: the container \S+ was killed/m,
  )
  expect(await command('history', '-service=broken')).toMatch(
    /service is gone.*\n.* crashed +the container \S+ exited \(exit code 3\)/,
  )
  expect(await command('dismiss', 'killed')).toBe('Dismissed killed\n')
  expect(await command('services')).not.toMatch(/^(killed|rolling) /m)
}
