/** docs/secured-cluster.md, with its own commands. Each host has a folder of its own. */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeEach, describe, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import { shellExamples } from '../support/shell-examples.ts'

const page = readFileSync(join(import.meta.dirname, '../../docs/secured-cluster.md'), 'utf8')
const commands = shellExamples(page, 'secured-cluster.md').map(({ command }) => command)
const directory = mkdtempSync(join(tmpdir(), 'proconsul-deploying-'))
const net = await claimNet()
/** The last part of each host's address. */
const hosts = { s1: 4, s2: 5, s3: 6, s4: 7, 'web-1': 20, 'web-2': 21, far: 104, 'far-web': 120, peer: 200 }
type Host = keyof typeof hosts
const agents = new Map<Host, AgentProcess>()

afterAll(async () => {
  await Promise.all(agents.values().map((agent) => agent.kill()))
  rmSync(directory, { recursive: true, force: true })
})
beforeEach(() => onTestFailed(() => console.log([...agents.values()].map(({ output }) => output).join('\n'))))

function homeOf(host: Host): string {
  mkdirSync(join(directory, host), { recursive: true })
  return join(directory, host)
}

const addressOf = (host: Host): string => `${net}.${hosts[host]}`
const agentOf = (host: Host): AgentProcess => agents.get(host) as AgentProcess

function copy(file: string, from: Host, targets: readonly Host[], name = file): void {
  for (const target of targets) copyFileSync(join(homeOf(from), file), join(homeOf(target), name))
}

/** The first command of the page that matches, as it reads on this host. */
function commandFor(host: Host, pattern: RegExp): string {
  const found = commands.find((command) => pattern.test(command))
  if (found === undefined) throw new ReferenceError(`the page has no command like ${String(pattern)}`)
  return found
    .replaceAll('127.0.0.1', addressOf(host))
    .replaceAll('10.0.0.', `${net}.`)
    .replaceAll('10.1.0.', `${net}.10`)
    .replaceAll('/var/lib/proconsul', join(homeOf(host), 'data'))
}

/** Runs a command of the page, or a text. On a server, it has the operator's token. */
async function type(host: Host, command: RegExp | string): Promise<string> {
  const login =
    host.includes('web') || host === 'peer' ? '' : commandFor(host, /^export CONSUL_HTTP_TOKEN_FILE/)
  const text = typeof command === 'string' ? command : commandFor(host, command)
  const environment = {
    PATH: `${dirname(proconsul)}:${process.env['PATH']}`,
    CONSUL_HTTP_ADDR: `${addressOf(host)}:8500`,
  }
  const script = `cd ${homeOf(host)}\n${text.startsWith('proconsul keygen') ? '' : login}\n${text}`
  const { code, stdout, stderr } = await run(['-ec', script], environment, 'bash')
  expect(code, stdout + stderr).toBe(0)
  return stdout + stderr
}

async function start(host: Host, pattern: RegExp, ...more: readonly string[]): Promise<void> {
  const flags = (commandFor(host, pattern).match(/(?<= )-(?:'[^']*'|\S)+/g) ?? []).map((flag) =>
    flag.replaceAll("'", '').replace(/-file=/, `-file=${homeOf(host)}/`),
  )
  agents.set(host, new AgentProcess(addressOf(host), host, [...flags, '-retry-interval=1s', ...more]))
  await agentOf(host).start()
}

const startServer = (host: Host): Promise<void> => start(host, /agent -server -ui/)
const startHost = (host: Host): Promise<void> => start(host, /agent .*-invite-file/)

function shows(host: Host, command: RegExp | string, expected: RegExp): Promise<boolean> {
  return eventually(`${String(command)} prints ${String(expected)}`, async () => {
    expect(await type(host, command)).toMatch(expected)
    return true
  })
}

const threeVoters = /(?: true [^]*){3}/

describe.skipIf(!findProgram('dig'))('the guide', () => {
  test('secures three servers and two hosts', async () => {
    await type('s1', /keygen -cluster/)
    copy('cluster.key', 's1', ['s2', 's3'])
    await Promise.all([startServer('s1'), startServer('s2'), startServer('s3')])
    await shows('s1', /invite create -uses=2/, /admits 2 hosts/)
    copy('invite', 's1', ['web-1', 'web-2'])
    await Promise.all([startHost('web-1'), startHost('web-2')])
    expect(agentOf('web-1').output).toContain('enrolled as web-1')

    await shows('s1', /^proconsul members/, /(?: alive [^]*){5}/)
    await shows('s1', /^proconsul host list/, /^web-1 +alive .*\nweb-2 +alive /m)
    await shows('s1', /list-peers/, threeVoters)
    for (const host of ['s1', 'web-1'] as const) await shows(host, /^dig/, /^(?:[\d.]+\n){3}$/)
    await expect(agentOf('web-1').put('/v1/kv/anonymous', 'x')).rejects.toThrow('403')
  })

  test('leaves the mesh and peering working', async () => {
    const created = await type('s1', 'proconsul acl token create -service-identity=web')
    const leaf = `/v1/agent/connect/ca/leaf/web?token=${/SecretID: +(\S+)/.exec(created)?.[1]}`
    expect(await eventually('a leaf', () => agentOf('web-1').get(leaf))).toMatchObject({ Service: 'web' })

    agents.set('peer', new AgentProcess(addressOf('peer'), 'peer', ['-dev']))
    await agentOf('peer').start()
    const token = /^eyJ\S+/m.exec(await type('s1', 'proconsul peering generate-token -name=other'))?.[0]
    await shows('peer', `proconsul peering establish -name=main -peering-token=${token}`, /./)
    await shows('s1', 'proconsul peering list', /ACTIVE/)
    await agentOf('peer').kill()
  })

  test('replaces a server with the key alone', async () => {
    await agentOf('s3').kill()
    copy('cluster.key', 's1', ['s4'])
    await startServer('s4')
    await shows('s4', /list-peers/, /^(?![^]*^s3 )(?:[^]*? true ){3}/m)
  })

  test('adds a datacenter, whose host resolves a service of the first', async () => {
    copy('cluster.key', 's1', ['far'])
    await start('far', /-datacenter=dc2 -retry-join-wan/, '-bootstrap-expect=1')
    await shows('s1', /invite create -datacenter=dc2/, /admits 1 host/)
    copy('dc2-invite', 's1', ['far-web'], 'invite')
    await startHost('far-web')
    await shows('far-web', `dig @${addressOf('far-web')} -p 8600 +short consul.service.dc1.consul`, /^127\./)
    await shows('far', /^proconsul host list/, /^far-web +alive /m)
    await shows('s1', 'proconsul kv put -datacenter=dc2 colour green', /Success/)
  })

  test('invites a fleet, and removes a stolen host', async () => {
    await shows('s1', /-uses=unlimited/, /any number of hosts named web-…/)
    expect(await type('s1', /host remove web-2/)).toContain('It still knows the gossip key.\n')
    await agentOf('web-2').ended
    expect(await type('s1', /host remove -stolen/)).toContain('the gossip key is being replaced')
  })

  test('replaces the cluster key in both datacenters', async () => {
    const servers = ['s1', 's2', 's4', 'far'] as const
    const tokenOf = (host: Host): string => readFileSync(join(homeOf(host), 'data/operator.token'), 'utf8')
    const oldToken = tokenOf('s1')
    await type('s1', /-out=new\.key/)
    copy('new.key', 's1', servers.slice(1))
    const pass = async (change: RegExp): Promise<void> => {
      for (const server of servers) {
        await type(server, change)
        await type(server, /^proconsul reload/)
      }
    }
    await pass(/^cat new.key cluster.key/)
    await shows('s1', /^proconsul host list/, /pass 1 of 2 is done/)
    await pass(/^cat new.key >/)
    await eventually('the token is replaced', () => servers.every((server) => tokenOf(server) !== oldToken))
    for (const server of ['s1', 'far'] as const)
      await shows(server, /^proconsul host list/, /^Name .*\n\S*web\S* +alive .*\n$/)
    await shows('s1', 'proconsul invite list', /^(?![^]* valid )/)
  })
})
