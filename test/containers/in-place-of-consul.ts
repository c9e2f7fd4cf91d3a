/** The image with the options, volumes and health checks of Compose files that were written for Consul's image. */
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { need } from '../interop/program.ts'
import { eventually } from '../support/eventually.ts'
import { output } from './engine.ts'

const docker = (...args: readonly string[]): Promise<string> =>
  output(['docker', ...args]).then((text) => text.trim())
const inside = (id: string, script: string): Promise<string> => docker('exec', id, 'sh', '-ec', script)

const client = ['agent', '-node=n1', '-bind=127.0.0.1']
const server = [...client, '-server', '-bootstrap-expect=1']
const api = 'http://localhost:8500/v1'
const localConfig = '--env=CONSUL_LOCAL_CONFIG={"datacenter": "eu"}'

const healthChecks = [
  `curl -fs ${api}/agent/self | jq -e '.Config.Datacenter == "eu"'`,
  `wget --no-verbose --tries=1 --spider ${api}/status/leader`,
  'nc -z localhost 8500',
  'nc -w 1 -vz 127.0.0.1 8500',
  '! nc -z localhost 8599',
  'nc 127.0.0.1 8500 -e true',
  'pgrep consul',
  'pgrep -f "consul [a]gent"',
]

async function start(...args: readonly string[]): Promise<string> {
  const id = await docker('run', '--detach', '--network=none', ...args)
  let log = ''
  onTestFinished(async () => {
    log = await output(['sh', '-c', `docker logs ${id} 2>&1`])
    await docker('rm', '--force', '--volumes', id)
  })
  onTestFailed(() => console.log(log))
  return id
}

const storesKey = (id: string): Promise<string> =>
  eventually('it stores a key', () => inside(id, `curl -fs -X PUT -d green ${api}/kv/colour`))

const servicesOf = (id: string): Promise<string> =>
  eventually('it answers', () => inside(id, `curl -fs ${api}/agent/services | jq -c keys`))

export function testInPlaceOfConsul(image: () => string): void {
  /** As in its own image, Consul runs as the user 100, which owns the volume. */
  const startConsul = (command: readonly string[]): Promise<string> =>
    start(
      `--volume=${need('consul')}:/hashicorp/consul:ro`,
      image(),
      'sh',
      '-ec',
      `chown consul /consul/data; chmod 755 /consul/data
      exec setpriv --reuid=100 --regid=1000 --clear-groups /hashicorp/consul ${command.join(' ')} -data-dir=/consul/data`,
    )

  test('a read-only server takes CONSUL_LOCAL_CONFIG, and passes the usual health checks', async () => {
    const id = await start(
      '--read-only',
      '--tmpfs=/tmp',
      '--tmpfs=/consul/data',
      localConfig,
      image(),
      ...server,
    )
    await storesKey(id)
    for (const check of healthChecks) await inside(id, check)
    expect(await inside(id, 'stat -c %U /consul/data/node-id')).toBe('node')
  })

  test.each([
    ['consul', 'agent', '-dev'],
    ['sh', '-c', 'exec consul agent -dev'],
  ])('the ACLs in CONSUL_LOCAL_CONFIG hold with the command %s', async (...command) => {
    const acls = '--env=CONSUL_LOCAL_CONFIG={"acl": {"enabled": true, "default_policy": "deny"}}'
    const id = await start(acls, image(), ...command)
    await eventually('a write is denied', async () =>
      (await inside(id, 'curl -s -X PUT 127.0.0.1:8500/v1/kv/a')).includes('Permission denied'),
    )
  })

  const inConsul = ['-data-dir=/consul', '-log-file=/consul/consul.log']
  for (const [flags, more] of [
    [[], inConsul],
    [['--user=consul:consul'], inConsul],
    [['--user=consul', '--cap-drop=ALL', '--read-only'], []],
    [['--user=4711'], []],
    [['--entrypoint=docker-entrypoint.sh'], []],
  ] as const)
    test(`a server starts with ${[...flags, ...more].join(' ')}`, { tags: 'full' }, async () => {
      const id = await start(...flags, localConfig, image(), ...server, ...more)
      await storesKey(id)
      expect(await inside(id, `curl -fs ${api}/catalog/datacenters`)).toBe('["eu"]')
    })

  test('the executable alone starts a server where every temporary folder is noexec', async () => {
    const id = await start('--read-only', '--tmpfs=/tmp', '--tmpfs=/usr/local/lib', image(), ...server)
    await storesKey(id)
    expect(await inside(id, 'ls /consul/data')).not.toContain('storage')
  })

  test("a command and a refused start leave a Consul server's data as it was", { tags: 'full' }, async () => {
    const consul = await startConsul(server)
    const ours = (...args: readonly string[]): Promise<string> =>
      docker('run', '--rm', '--network=none', `--volumes-from=${consul}`, image(), ...args)
    const files = (): Promise<string> =>
      ours('sh', '-c', 'find /consul/data | sort | xargs stat -c "%n %u:%g %a %s %Y"')
    await storesKey(consul)
    await ours('version')
    await inside(consul, `curl -f -X PUT -d '{"Name": "web"}' ${api}/agent/service/register`)
    await docker('stop', consul)
    const before = await files()
    await expect(ours(...server)).rejects.toThrow('nothing in it was changed')
    expect(await files()).toBe(before)
    await docker('start', consul)
    expect(await eventually('Consul leads', () => inside(consul, `curl -fs ${api}/kv/colour?raw`))).toBe(
      'green',
    )
  })

  test('a client agent moves, and goes back as the manual says', { tags: 'full' }, async () => {
    const consul = await startConsul(client)
    await servicesOf(consul)
    await inside(
      consul,
      `curl -f -X PUT -d '{"Name": "web", "Check": {"TTL": "1h"}}' ${api}/agent/service/register`,
    )
    await docker('stop', consul)
    const ours = await start(`--volumes-from=${consul}`, image(), ...client)
    expect(await servicesOf(ours)).toBe('["web"]')
    await docker('stop', ours)
    const cleanUp = 'cd /consul/data; rm -f services/*.json checks/*.json checks/states'
    await docker('run', '--rm', '--network=none', `--volumes-from=${consul}`, image(), 'sh', '-ec', cleanUp)
    await docker('start', consul)
    expect(await servicesOf(consul)).toBe('["web"]')
    await inside(consul, `curl -f -X PUT -d '{"Name": "api"}' ${api}/agent/service/register`)
  })
}
