/** A transparent Envoy on a host, with one firewall rule, calls a service behind the built-in proxy. */
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { IsolatedHost } from '../isolated-host.ts'
import { Folder, need } from '../program.ts'

const host = new IsolatedHost()
const folder = new Folder()
const nobody = '65534'
const curl = ['--silent', '--show-error', '--fail-with-body', '--noproxy', '*', '--max-time', '20']

const put = (path: string, body: object): Promise<string> =>
  host.run('curl', ...curl, '-X', 'PUT', '-d', JSON.stringify(body), `http://127.0.0.1:8500/v1/${path}`)

const register = (Name: string, Port: number, Proxy: object = {}): Promise<string> =>
  put('agent/service/register', {
    Name,
    Port,
    Connect: { SidecarService: { Checks: [{ TTL: '1h', Status: 'passing' }], Proxy } },
  })

beforeAll(async () => {
  await host.ready()
  // The kernel needs a route before it consults the rule, and this host has no default route.
  await host.run('ip', ...'route add 240.0.0.0/8 dev eth0'.split(' '))
  const rule = `-t nat -A OUTPUT -m owner --uid-owner ${nobody} -d 240.0.0.0/8 -p tcp -j REDIRECT --to-ports 15001`
  await host.run('iptables', ...rule.split(' '))
  const settings = '-hcl=ports { grpc = 8502 } default_intention_policy = "deny"'
  await host
    .start('proconsul', ['agent', '-dev', `-bind=${host.address}`, '-node=host', settings])
    .ready(() => host.run('curl', ...curl, 'http://127.0.0.1:8500/v1/agent/connect/ca/leaf/web'))
})
afterAll(async () => {
  await host.stop()
  folder.remove()
})

test('a service behind the built-in proxy answers at its virtual IP, for a caller that an intention allows', async () => {
  onTestFailed(() => console.log(...host.programs.map(({ output }) => `\n---\n${output.slice(-12_000)}`)))
  folder.write('index.html', 'db')
  await register('db', 8_080)
  await register('web', 8_081, { Mode: 'transparent' })
  await put('connect/intentions/exact?source=web&destination=db', { Action: 'allow' })
  host.start('busybox', ['httpd', '-f', '-p', '127.0.0.1:8080', '-h', folder.path])
  host.start('proconsul', ['connect', 'proxy', '-sidecar-for=db'])
  const envoy = ['-sidecar-for=web', `-envoy-binary=${need('envoy')}`, '-ignore-envoy-compatibility']
  host.start('proconsul', ['connect', 'envoy', ...envoy, '--', '--concurrency', '1', '--disable-hot-restart'])
  const address = await eventually('db has a virtual IP', async () =>
    /^240\.\S+/.exec(await host.run('dig', '+short', '-p', '8600', '@127.0.0.1', 'db.virtual.consul'))?.at(0),
  )
  const call = (): Promise<string> =>
    host.run('setpriv', `--reuid=${nobody}`, 'curl', ...curl, `http://${address}/`)
  expect(await eventually('web reaches db', call)).toBe('db')
})
