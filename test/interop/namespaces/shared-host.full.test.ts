/**
 * The shared host of docs/namespaces.md. Each program runs for dev and for production, with the same names, and once more
 * with its setting forgotten. The configuration is read from the guide. Needs root, for Patroni.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { becomes, create } from '../../e2e/namespaces/world.ts'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { endOf, Folder, need, Program } from '../program.ts'
import { buildOrders } from './spring.ts'

const net = await claimNet()
const folder = new Folder()
const guide = readFileSync(join(import.meta.dirname, '../../../docs/namespaces.md'), 'utf8')
  .replaceAll('127.0.0.1', `${net}.2`)
  .replaceAll(/10\.0\.0\.\d/g, `${net}.1`)
  .replaceAll('/var/lib/proconsul', `${folder.path}/h`)
const [, configuration = ''] = /### A shared host\n\n```hcl\n([^]*?)```/.exec(guide) ?? []
const server = new AgentProcess(`${net}.1`, 's', ['-dev'])
const agent = new AgentProcess(`${net}.2`, 'h', [`-config-file=${folder.write('h.hcl', configuration)}`])

const dev = { namespace: 'dev', port: '8510', host: `${net}.11` }
const production = { namespace: 'default', port: '8520', host: `${net}.12` }
const forgetful = { namespace: 'forgotten', port: '8500', host: `${net}.13` }
type Copy = typeof dev
const inBoth = <T>(task: (copy: Copy) => T | Promise<T>) => Promise.all([task(dev), task(production)])

const addressOf = ({ port }: Copy) => `${agent.host}:${port}`

const valuesOf = (key: string) =>
  inBoth(async ({ namespace }) =>
    (await fetch(`http://${server.host}:8500/ns/${namespace}/v1/kv/${key}?raw`)).text(),
  )

const isNamed = (path: string) =>
  eventually(`the log names ${path}`, async () =>
    new RegExp(`guard refused .*${path}.* from=127\\.`).test(agent.output),
  )

function start(name: string, args: readonly string[]) {
  const program = new Program(name, args)
  onTestFailed(() => console.log(program.output.slice(-3_000), agent.output.slice(-2_000)))
  return program
}

beforeAll(async () => {
  await server.start()
  await create(server, 'dev')
  await agent.start()
})
afterAll(async () => {
  await Promise.all([agent.kill(), server.kill()])
  folder.remove()
})

test("Consul's commands", async () => {
  const consul = (copy: Copy, ...args: string[]) =>
    run(args, { CONSUL_HTTP_ADDR: addressOf(copy) }, need('consul'))
  await inBoth((copy) => consul(copy, 'kv', 'put', 'colour', copy.namespace))
  expect(await consul(forgetful, 'kv', 'put', 'colour', 'x')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('needs a namespace'),
  })
  await isNamed('PUT /v1/kv/colour')
  expect(await valuesOf('colour')).toEqual(['dev', 'default'])
})

test('py-consul', async () => {
  const lock = (copy: Copy) =>
    endOf('/usr/bin/python3', [
      '-c',
      `import consul; c = consul.Consul(host="${agent.host}", port=${copy.port}); assert c.kv.put("lock", "${copy.namespace}", acquire=c.session.create())`,
    ])
  expect(await inBoth(lock)).toMatchObject([{ code: 0 }, { code: 0 }])
  expect(await lock(forgetful)).toMatchObject({
    code: 1,
    output: expect.stringContaining('needs a namespace'),
  })
  await isNamed('PUT /v1/session/create')
  expect(await valuesOf('lock')).toEqual(['dev', 'default'])
})

test('Spring Cloud Consul', async () => {
  const orders = await buildOrders(folder.path)
  const spring = (copy: Copy) => {
    const own = [
      `--server.address=${copy.host}`,
      `--spring.cloud.consul.host=${agent.host}`,
      `--spring.cloud.consul.port=${copy.port}`,
    ]
    const program = start('java', [...orders, ...own])
    onTestFinished(() => program.stop())
    return program.ready(() => fetch(`http://${copy.host}:8080/health`), 300_000)
  }
  await inBoth(({ namespace }) => server.put(`/ns/${namespace}/v1/kv/config/orders/greeting`, namespace))
  await inBoth(spring)
  await expect(spring(forgetful)).rejects.toThrow('ended early')
  await isNamed('GET /v1/kv/config/')
  const answers = (path: string) =>
    inBoth(async ({ host }) => (await fetch(`http://${host}:8080${path}`)).text())
  expect(await answers('/greeting')).toEqual(['dev', 'default'])
  await becomes(() => answers('/instances'), await inBoth(({ host }) => `["http://${host}:8080"]`))
})

function startPatroni(copy: Copy) {
  const { namespace, host } = copy
  const [data, bin] = [join(folder.path, `db-${namespace}`), '/usr/lib/postgresql/15/bin']
  const asPostgres = ['--reuid=postgres', '--regid=postgres', '--init-groups']
  const lines = [
    `scope: db\nname: ${namespace}\nconsul: { host: "${addressOf(copy)}" }`,
    `restapi: { listen: "${host}:8008", connect_address: "${host}:8008" }`,
    'bootstrap: { dcs: { ttl: 60, loop_wait: 1, retry_timeout: 20 }, initdb: [{ locale: C }, no-sync] }',
    `postgresql: { listen: "${host}:5432", connect_address: "${host}:5432", data_dir: ${data}, bin_dir: ${bin}, pgpass: ${data}.pass,`,
    '  parameters: { unix_socket_directories: "" }, pg_hba: ["host all,replication all 127.0.0.0/8 trust"],',
    '  authentication: { superuser: { username: postgres }, replication: { username: copy } } }',
  ]
  const patroni = start('setpriv', [
    ...asPostgres,
    'patroni',
    folder.write(`${namespace}.yml`, lines.join('\n')),
  ])
  onTestFinished(async () => {
    patroni.signal('SIGKILL')
    await endOf('setpriv', [...asPostgres, `${bin}/pg_ctl`, 'stop', '--mode=immediate', `--pgdata=${data}`])
    await patroni.ended
  })
  return patroni
}

test('Patroni', async () => {
  execFileSync('chown', ['postgres', folder.path])
  await inBoth((copy) =>
    startPatroni(copy).ready(async () => (await fetch(`http://${copy.host}:8008/primary`)).ok, 300_000),
  )
  const lost = startPatroni(forgetful)
  await eventually('it is refused', async () => lost.output.includes('needs a namespace'))
  await isNamed('PUT /v1/session/create')
  expect(await valuesOf('service/db/leader')).toEqual(['dev', 'default'])
  expect(await server.get('/v1/kv/service/db/members/?keys')).toEqual(['service/db/members/default'])
})

test("Terraform's second plan is empty", async () => {
  folder.write(
    'main.tf',
    'resource "consul_node" "mail" {\n name = "mail"\n address = "192.0.2.1"\n}\n' +
      'resource "consul_service" "mail" {\n name = "mail"\n node = consul_node.mail.name\n namespace = "dev"\n}\n',
  )
  const plugins = join(import.meta.dirname, '../../../.peers/terraform-providers/plugins')
  const variables = {
    CHECKPOINT_DISABLE: '1',
    CONSUL_HTTP_ADDR: addressOf(dev),
    CONSUL_NAMESPACE: 'dev',
  }
  for (const args of [
    ['init', `-plugin-dir=${plugins}`],
    ['apply', '-auto-approve'],
    ['plan', '-detailed-exitcode'],
  ]) {
    const { code, stdout, stderr } = await run(
      [`-chdir=${folder.path}`, ...args],
      variables,
      need('terraform'),
    )
    expect(code, stdout + stderr).toBe(0)
  }
  expect(await server.get('/ns/dev/v1/catalog/service/mail')).toHaveLength(1)
})
