/** The policies of the manual as they are written there, hosts, revocation, and a secondary datacenter. */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Issuer } from '../../features/acl/issuers.ts'
import { AgentProcess, proconsul, run, type Outcome } from '../../support/agent-process.ts'
import { DnsClient } from '../../support/dns-client.ts'
import { eventually } from '../../support/eventually.ts'
import { ifFull } from '../../support/full.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { Receiver } from '../../support/receiver.ts'
import { AccessCluster, aclFlag, must, open, root, send } from './cluster.ts'
import { morePolicies } from './policies.ts'

const net = await claimNet()
const [issuer, receiver] = [new Issuer(), await Receiver.start()]
const [alertToken, plainAlertToken, watchToken] = [randomUUID(), randomUUID(), randomUUID()]
const handler = (path: string): string => `http_handler_config { path = "${receiver.origin}/${path}" }`
const keyWatch = (name: string): string =>
  `{ type = "keyprefix" prefix = "watched" namespace = "${name}" token = "${watchToken}" handler_type = "http" ${handler(name)} }`
const cluster = new AccessCluster(net, {
  server: [
    '-hcl=performance { http_threads = 1 } telemetry { prometheus_retention_time = "60s" disable_hostname = true catalog_metrics = true }',
    `-hcl=watches = [{ type = "health_changes" name = "on-call" for = "0s" token = "${alertToken}" ${handler('alerts')} }]`,
    `-hcl=watches = [{ type = "health_changes" name = "plain" for = "0s" token = "${plainAlertToken}" ${handler('plain')} }]`,
  ],
  client: [
    '-hcl=check { id = "disk" name = "disk" ttl = "1h" status = "passing" }',
    `-hcl=watches = [${keyWatch('dev')}, ${keyWatch('prod')}]`,
  ],
})
const { server, client } = cluster
const names = ['default', 'dev', 'prod']

const manual = (page: string): string =>
  readFileSync(join(import.meta.dirname, '../../../docs', page), 'utf8')

function excerpt(page: string, pattern: RegExp): string {
  const [found] = pattern.exec(manual(page)) ?? []
  if (!found) throw new Error(`${page} has nothing like ${pattern}`)
  return found
}

function shell(commands: string, token: string = root): Promise<Outcome> {
  const PATH = `${dirname(proconsul)}:${process.env['PATH']}`
  return run(
    ['-e', '-c', commands],
    { PATH, CONSUL_HTTP_ADDR: `${client.host}:8500`, CONSUL_HTTP_TOKEN: token },
    'sh',
  )
}

/** The namespaces in which the request succeeds. In the others, it must be denied. */
async function allowedIn(token: string, line: string, body?: object, agent = client): Promise<string> {
  const answers = await Promise.all(
    names.map((name) => send(agent, line.replace(' ', ` /ns/${name}`), { token, body })),
  )
  expect(answers.filter(({ status }) => status !== 200 && status !== 403)).toEqual([])
  return names.filter((_, at) => answers[at]?.status === 200).join(' ')
}

async function resolvedIn({ host }: AgentProcess): Promise<string> {
  const replies = await Promise.all(
    names.map((name) => new DnsClient(host).ask({ name: `db.service.${name}.ns.consul`, type: 'A' })),
  )
  return names.filter((_, at) => replies[at]?.answers.length).join(' ')
}

const own = async (
  token: string,
): Promise<{ AccessorID: string; Policies: [{ ID: string; Name: string }] }> =>
  JSON.parse(await must(server, 'GET /v1/acl/token/self', undefined, token))
const revoke = async (token: string): Promise<string> =>
  must(server, `DELETE /v1/acl/token/${(await own(token)).AccessorID}`)
const received = (path: string): string =>
  receiver.requests.flatMap(({ url, body }) => (url.pathname === path ? body : [])).join()

async function checksInProd(): Promise<string> {
  const checks: Record<string, string>[] = JSON.parse(await must(server, 'GET /ns/prod/v1/health/node/web-1'))
  return checks.map(({ CheckID, Status }) => `${CheckID}=${Status}`).join(' ')
}

async function metric(name: string): Promise<number> {
  const lines = (await must(server, 'GET /v1/agent/metrics?format=prometheus')).split('\n')
  return Number(lines.find((line) => line.startsWith(`consul_${name} `))?.split(' ')[1] ?? 0)
}

beforeAll(async () => {
  await Promise.all([cluster.start(), issuer.start()])
  const Config = {
    OIDCDiscoveryURL: issuer.url,
    BoundAudiences: ['proconsul'],
    ListClaimMappings: { groups: 'groups' },
  }
  await must(server, 'PUT /v1/acl/auth-method', { Name: 'company', Type: 'jwt', Config })
  for (const name of names) {
    for (const key of ['config/web/colour', 'watched'])
      await must(server, `PUT /ns/${name}/v1/kv/${key}`, name)
    await must(server, `PUT /ns/${name}/v1/catalog/register`, {
      Node: 'db-1',
      Address: `${net}.8`,
      Service: { Service: 'db' },
    })
  }
  const commands: string[] = manual('namespaces.md').match(/^proconsul acl policy create [^`]*/gm) ?? []
  commands.push(
    morePolicies,
    excerpt('monitoring.md', /proconsul acl policy create -name=alerts .*\n/),
    excerpt('cli.md', /proconsul acl policy create -name=metrics .*\n/),
    excerpt('access-control.md', /proconsul acl policy create -name=replication .*\n/),
  )
  expect(await shell(commands.join(''))).toMatchObject({ code: 0, stderr: '' })
  await cluster.tokenFor('alerts-everywhere', alertToken)
  await cluster.tokenFor('alerts', plainAlertToken)
  await cluster.tokenFor('team-dev', watchToken)
  await must(client, 'PUT /v1/agent/token/agent', { Token: await cluster.tokenFor('host-web-1') })
})
afterAll(async () => {
  await Promise.all([cluster.stop(), issuer.stop()])
  receiver.stop()
})

describe('the policies of the manual', () => {
  test('a developer logs in, and works in dev alone', async () => {
    const BearerToken = await issuer.issue(
      { iss: issuer.url, aud: 'proconsul', groups: ['developers'] },
      { iat: 0, exp: 3_600 },
    )
    const { SecretID: token } = JSON.parse(
      await must(client, 'POST /ns/dev/v1/acl/login', { AuthMethod: 'company', BearerToken }, ''),
    )
    expect(await allowedIn(token, 'PUT /v1/session/create')).toBe('dev')
    expect(await allowedIn(token, 'PUT /v1/kv/a')).toBe('dev')
    expect(await allowedIn(token, 'PUT /v1/agent/service/register', { Name: 'cart' })).toBe('dev')
    expect(await allowedIn(token, 'POST /v1/query', { Name: 'q', Service: { Service: 'db' } })).toBe('dev')
    expect(JSON.parse(await must(client, 'GET /v1/namespaces', undefined, token))).toMatchObject([
      { Name: 'dev' },
    ])
    // The refused requests have not made the host join.
    expect(await checksInProd()).toBe('')
    expect(
      await shell(
        'proconsul acl explain -namespace=dev -resource=key:a; proconsul kv put -namespace=prod a b',
        token,
      ),
    ).toMatchObject({
      stdout:
        'key:read on "a" in namespace "dev" is allowed by this rule of the policy team-dev:\n  namespace "dev" { key_prefix "" { policy = "write" } }\n',
      stderr: expect.stringContaining(`lacks permission 'key:write' on "a" in namespace "prod"`),
    })
  })

  test("an application registers in prod, and the host's token keeps it current after its own is deleted", async () => {
    const token = await cluster.tokenFor('web-prod')
    const Check = { CheckID: 'web', TTL: '1h', Status: 'passing' }
    expect(await allowedIn(token, 'PUT /v1/agent/service/register', { Name: 'web', Check })).toBe('prod')
    expect(await allowedIn(token, 'GET /v1/kv/config/web/colour')).toBe('prod')
    expect(await must(client, 'GET /ns/prod/v1/health/service/db', undefined, token)).toContain('db-1')
    await eventually(
      'it is published',
      async () => (await checksInProd()) === 'disk=passing serfHealth=passing web=passing',
    )
    await revoke(token)
    await must(client, 'PUT /ns/prod/v1/agent/check/fail/web')
    await eventually('its failure is published', async () => (await checksInProd()).includes('web=critical'))
    await must(client, 'PUT /ns/prod/v1/agent/service/deregister/web')
    await eventually('it is removed', async () => !(await checksInProd()).includes('web='))
  })

  test('a pipeline promotes keys in one direction', async () => {
    const token = await cluster.tokenFor('promote')
    // The reader below counts as this instance, because it asks the same agent.
    await must(server, 'PUT /ns/prod/v1/agent/service/register', {
      Name: 'web',
      Check: { TTL: '1h', Status: 'passing' },
    })
    onTestFinished(async () => {
      await must(server, 'PUT /ns/prod/v1/agent/service/deregister/web')
    })
    await eventually('it is listed', async () =>
      (await must(server, 'GET /ns/prod/v1/health/checks/web')).includes('passing'),
    )
    const promotion = excerpt('namespaces.md', /^proconsul kv diff -source-namespace=dev[^`]*/m)
    // `kv diff` exits with 2 if it finds differences.
    const [outcome] = await Promise.all([
      shell(`set +e\n${promotion.replace('-verify=5m', '-verify=4s')}`, token),
      eventually(
        'a program reads the new value',
        async () => (await must(server, 'GET /ns/prod/v1/kv/config/web/colour?raw')) === 'dev',
      ),
    ])
    expect(outcome, outcome.stdout + outcome.stderr).toMatchObject({
      code: 0,
      stderr: expect.not.stringContaining('denied'),
    })
    expect(await allowedIn(token, 'PUT /v1/kv/config/a')).toBe('prod')
  })

  test.for([server, client])('DNS on $name answers where its token may read', async (agent) => {
    for (const [policy, expected] of [
      ['dns-everywhere', 'default dev prod'],
      ['dns-dev', 'dev'],
    ] as const) {
      const Token = await cluster.tokenFor(policy)
      await must(agent, 'PUT /v1/agent/token/dns', { Token })
      await eventually(`it answers in ${expected}`, async () => (await resolvedIn(agent)) === expected)
      const { answers } = await new DnsClient(agent.host).ask({ name: 'consul.service.consul', type: 'A' })
      expect(answers).toHaveLength(1)
      await revoke(Token)
      await eventually('it answers nowhere', async () => (await resolvedIn(agent)) === '')
    }
  })

  test('the alert watch reports a failure in each namespace', async () => {
    for (const name of names) {
      for (const Status of ['passing', 'critical']) {
        const [Service, Check] = [
          { Service: `down-${name}` },
          { Name: 'c', ServiceID: `down-${name}`, Status },
        ]
        await must(server, `PUT /ns/${name}/v1/catalog/register`, {
          Node: 'db-2',
          Address: `${net}.7`,
          Service,
          Check,
        })
      }
    }
    await eventually('all are reported', () =>
      names.every((name) => received('/alerts').includes(`down-${name}`)),
    )
    await eventually('the plain policy reports default', () => received('/plain').includes('down-default'))
    expect(received('/plain')).not.toContain('down-prod')
  })

  test('a person sees the health of prod, or is told that it is hidden', async () => {
    const health = async (token: string) => shell('proconsul health services -namespace=prod', token)
    expect(await health(alertToken)).toMatchObject({ code: 0, stdout: expect.stringMatching(/db +passing/) })
    for (const [token, reason] of [
      [plainAlertToken, 'can read nothing in namespace prod'],
      [await cluster.tokenWith('namespace "prod" { key "a" { policy = "read" } }'), 'others are hidden'],
    ] as const)
      expect(await health(token)).toMatchObject({
        code: 0,
        stdout: '',
        stderr: expect.stringContaining(reason),
      })
  })

  test('a scrape has the series of each namespace, or only those of the agent', async () => {
    const scrape = (token: string) =>
      must(server, 'GET /v1/agent/metrics?format=prometheus', undefined, token)
    const token = await cluster.tokenFor('metrics-everywhere')
    await eventually('it has db in all namespaces', async () => {
      const series = (await scrape(token)).split('\n').filter((line) => line.includes('"db"'))
      return new Set(series.map((line) => /namespace="(\w+)"/.exec(line)?.[1])).size === names.length
    })
    const ofAgent = await scrape(await cluster.tokenFor('metrics'))
    expect([ofAgent.includes('consul_raft'), ofAgent.includes('"db"')]).toEqual([true, false])
  })

  test('one deny hides the secrets of all namespaces', async () => {
    const Policies = ['team-dev', 'global-management', 'no-secrets'].map((Name) => ({ Name }))
    for (const [SecretID, links, expected] of [
      [randomUUID(), Policies, 'default dev prod'],
      [randomUUID(), Policies.toSpliced(1, 1), 'dev'],
    ] as const) {
      await must(server, 'PUT /v1/acl/token', { SecretID, Policies: links })
      expect(await allowedIn(SecretID, 'PUT /v1/kv/a')).toBe(expected)
      expect(await allowedIn(SecretID, 'GET /v1/kv/secrets/a')).toBe('')
    }
  })

  test('commands say that the pipeline policy displaces that for DNS', async () => {
    const secret = randomUUID()
    const displaces =
      'namespace "dev" of the policy promote displaces namespace_prefix "" of the policy dns-everywhere'
    const { stdout, stderr } = await shell(`
      proconsul acl token create -secret=${secret} -policy-name=dns-everywhere -policy-name=promote
      proconsul acl explain -token=${secret} -namespace=dev -resource=service:db`)
    expect(stderr).toContain(`Warning: ${displaces}`)
    expect(stdout).toContain(`is denied by the default policy\nNote: ${displaces}`)
  })

  test('the snapshot agent registers, takes its lock and saves a backup', async () => {
    const token = await cluster.tokenWith(excerpt('recovery.md', /^acl = "write"\n[^`]*/m))
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-backup-policy-'))
    const flags = [`-local-path=${folder}`, `-http-addr=${server.host}:8500`, `-token=${token}`]
    const agent = spawn(proconsul, ['snapshot', 'agent', ...flags], { stdio: 'ignore' })
    const exited = once(agent, 'exit')
    onTestFinished(async () => {
      agent.kill()
      await exited
      rmSync(folder, { recursive: true })
    })
    await eventually('a backup is saved', () => readdirSync(folder).some((name) => name.endsWith('.snap')))
    expect(await must(server, 'GET /v1/kv/consul-snapshot/lock')).toContain('"Session"')
    await eventually('it is registered', async () =>
      (await must(server, 'GET /v1/catalog/services')).includes('consul-snapshot'),
    )
  })
})

test("a watch has its token's rights in its namespace", async () => {
  await eventually('both have run', () => received('/dev').includes('watched') && received('/prod') !== '')
  expect(received('/prod')).not.toContain('watched')
})

test('node:write in a block does not reach the whole host, but a plain one does', async () => {
  await must(client, 'PUT /ns/prod/v1/agent/service/register', { Name: 'till' })
  const healthy = 'disk=passing serfHealth=passing'
  await eventually('the host is in prod', async () => (await checksInProd()) === healthy)
  const token = await cluster.tokenWith('namespace "dev" { node_prefix "" { policy = "write" } }')
  for (const name of names)
    for (const path of ['maintenance?enable=true', 'check/fail/disk', 'check/deregister/disk'])
      await send(client, `PUT /ns/${name}/v1/agent/${path}`, { token })
  await must(client, 'PUT /ns/dev/v1/catalog/override', { Node: 'web-1', Maintenance: 'only dev' }, token)
  expect(Object.values(JSON.parse(await must(client, 'GET /v1/agent/checks')))).toMatchObject([
    { CheckID: 'disk', Status: 'passing' },
  ])
  expect(await checksInProd()).toBe(healthy)
  await must(client, 'PUT /v1/agent/maintenance?enable=true', undefined, cluster.hostToken)
  await eventually('prod is drained', async () =>
    (await checksInProd()).includes('_node_maintenance=critical'),
  )
})

test("the host's token reports the consumers of a namespace", async () => {
  await must(client, 'GET /ns/prod/v1/health/service/db')
  await eventually('the reader is listed', async () =>
    (await must(server, 'GET /ns/prod/v1/catalog/consumers/db')).includes('web-1'),
  )
})

async function moveBlock(token: string): Promise<string> {
  const [{ ID, Name }] = (await own(token)).Policies
  return must(server, `PUT /v1/acl/policy/${ID}`, {
    Name,
    Rules: 'namespace "prod" { key_prefix "" { policy = "read" } }',
  })
}

test.for([
  ['is deleted', revoke],
  ['loses its block', moveBlock],
] as const)('leases, caches, streams and blocking queries end when a token %s', async ([, withdraw]) => {
  const token = await cluster.tokenWith('namespace "dev" { key_prefix "" { policy = "read" } }')
  const key = `kv/${randomUUID()}`
  const read = `GET /ns/dev/v1/${key}?raw`
  await must(server, `PUT /ns/dev/v1/${key}`, 'old')
  const [{ ModifyIndex }] = JSON.parse(await must(server, `GET /ns/dev/v1/${key}`))
  const [waiting, repeated] = [await metric('rpc_queries_blocking'), await metric('api_repeated')]
  const blocked = [server, client].map((agent) => send(agent, `${read}&index=${ModifyIndex}`, { token }))
  await eventually('both wait', async () => (await metric('rpc_queries_blocking')) >= waiting + 2)
  const stream = (await open(client, `GET /ns/dev/v1/watch/${key}`, { token })).body
  let events = ''
  const ended = text(
    (async function* () {
      for await (const chunk of stream) yield (events += String(chunk))
    })(),
  ).catch(() => '')
  await eventually('the stream has the key', () => events.includes(btoa('old')))
  await eventually(
    'a thread has a lease',
    async () => (await must(server, read, undefined, token)) && (await metric('api_repeated')) > repeated,
  )
  for (let time = 0; time < 3; time++) await must(client, `${read}&stale`, undefined, token)

  await withdraw(token)
  expect((await send(server, read, { token })).status).toBe(403)
  await eventually(
    'the cache refuses',
    async () => (await send(client, `${read}&stale`, { token })).status === 403,
  )
  await must(server, `PUT /ns/dev/v1/${key}`, 'new')
  expect(await Promise.all(blocked)).toMatchObject([{ status: 403 }, { status: 403 }])
  await ended
  expect(events).not.toContain(btoa('new'))
})

test('creating a namespace lists the policies whose blocks now apply', async () => {
  const { stderr } = await shell('proconsul namespace create -name=beta')
  expect(stderr).toContain(
    'now apply in "beta": alerts-everywhere, dns-everywhere, metrics-everywhere, no-secrets.',
  )
})

test.for([false, ...ifFull(true)])(
  'a secondary datacenter gives the same rights, with token replication: %s',
  async (copies) => {
    const name = `copies-${copies}`
    const acl = aclFlag(
      `replication = "${await cluster.tokenFor('replication')}"`,
      `enable_token_replication = ${copies}`,
    )
    const secondary = new AgentProcess(`${net}.${copies ? 4 : 3}`, name, [
      '-dev',
      acl,
      `-datacenter=${name}`,
      `-retry-join-wan=${server.host}`,
    ])
    onTestFinished(() => secondary.kill().then(() => {}))
    const token = await cluster.tokenFor('team-dev')
    await secondary.start()
    for (const Name of ['dev', 'prod'])
      await eventually('it has the namespace', () => must(server, `PUT /v1/namespace?dc=${name}`, { Name }))
    if (copies)
      await eventually('it has the token', async () =>
        (await must(secondary, 'GET /v1/acl/tokens')).includes(token),
      )
    expect(await allowedIn(root, 'PUT /v1/kv/a', undefined, secondary)).toBe('default dev prod')
    expect(await allowedIn(token, 'PUT /v1/kv/a', undefined, secondary)).toBe('dev')
    expect(await allowedIn(token, `PUT /v1/kv/a?dc=${name}`)).toBe('dev')
  },
)
