/** Every way to install Proconsul, each on a file system that has neither the clone nor what it brings. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import type { Component } from '../../scripts/package/components.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { expectIndependence } from '../support/foreign-environment.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ProxyProcess } from '../support/proxy-process.ts'
import { SimulatedEnvoy } from '../support/simulated-envoy.ts'
import { call, EchoService } from '../support/tcp-service.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { CleanRoot } from './clean-root.ts'
import { newFolder } from './folders.ts'
import { Release } from './release.ts'

const project = join(import.meta.dirname, '../..')
const release = new Release()
const roots: CleanRoot[] = []

beforeAll(() => release.build())
afterAll(() => {
  release.remove()
  for (const root of roots) root.remove()
})

/** `files` are in its /root. */
function cleanRoot(packages: readonly string[], files: readonly string[] = []): CleanRoot {
  const root = new CleanRoot([...packages, 'libatomic1', 'libstdc++6'])
  roots.push(root)
  for (const file of files) cpSync(file, join(root.folder, 'root', basename(file)))
  return root
}

/** The Node.js and npm of this machine. */
function addNode(root: CleanRoot): void {
  const npm = realpathSync(execFileSync('which', ['npm'], { encoding: 'utf8' }).trim())
  const lib = join(root.folder, 'usr/local/lib')
  mkdirSync(lib, { recursive: true })
  cpSync(process.execPath, join(root.folder, 'usr/local/bin/node'))
  cpSync(join(npm, '../..'), join(lib, 'npm'), { recursive: true })
  root.run(
    'ln -s ../lib/npm/bin/npm-cli.js /usr/local/bin/npm; ln -s ../lib/npm/bin/npx-cli.js /usr/local/bin/npx',
  )
  root.run('npm config set cafile=/etc/ssl/certs/ca-certificates.crt audit=false update-notifier=false')
  // `npm ci` has already downloaded the same packages.
  const cache = execFileSync('npm', ['config', 'get', 'cache'], { encoding: 'utf8' }).trim()
  root.share(join(cache, '_cacache'), '/root/.npm/_cacache')
}

/** Three servers elect a leader; it is killed, another one follows, and nothing is lost. */
async function survivesItsLeader(root: CleanRoot, command: string, flags: string[] = []): Promise<void> {
  const cluster = new TestCluster(await claimNet(), flags)
  onTestFailed(() => console.log(cluster.output()))
  const program = root.program(command)
  try {
    for (const server of cluster.servers) server.program = program
    await cluster.start()
    const leader = await cluster.leader()
    const others = cluster.servers.filter((server) => server !== leader)
    const put = await run(['kv', 'put', `-http-addr=${leader.host}:8500`, 'colour', 'green'], {}, program)
    expect(put).toMatchObject({ code: 0, stderr: '' })
    await leader.kill('SIGKILL')
    const next = await cluster.leader(others)
    expect((await run(['kv', 'get', `-http-addr=${next.host}:8500`, 'colour'], {}, program)).stdout).toBe(
      'green\n',
    )
    expect((await next.api.request('GET', '/ui/')).body.toString()).toContain('<title>')
  } finally {
    await cluster.stop()
  }
}

/** For another package of a program that has survived its leader: a server stores a key, and has its page. */
async function servesAlone(root: CleanRoot, command: string): Promise<void> {
  const server = new AgentProcess(`${await claimNet()}.1`, 'alone', [
    '-server',
    '-bootstrap',
    '-ui',
    '-data-dir=/tmp/data',
  ])
  server.program = root.program(command)
  onTestFailed(() => console.log(server.output))
  const kv = (name: string, ...args: string[]) =>
    run(['kv', name, `-http-addr=${server.host}:8500`, ...args], {}, server.program)
  try {
    await server.start()
    await eventually('it leads', () => server.put('/v1/kv/ready'))
    expect(await kv('put', 'colour', 'green')).toMatchObject({ code: 0, stderr: '' })
    expect((await kv('get', 'colour')).stdout).toBe('green\n')
    expect((await server.api.request('GET', '/ui/')).body.toString()).toContain('<title>')
  } finally {
    await server.kill()
  }
}

/** The authority, the xDS server and the proxy load their modules and libraries on demand, and several at once. */
async function runsTheMesh(program: string): Promise<void> {
  const host = `${await claimNet()}.1`
  const agent = new AgentProcess(host, 'mesh', ['-dev'])
  agent.program = program
  onTestFinished(async () => {
    await agent.kill()
  })
  onTestFailed(() => console.log(agent.output))
  await agent.start()
  const service = await new EchoService('db').listen({ host, port: 8_001 })
  onTestFinished(() => service.close())
  const Upstreams = [{ DestinationName: 'db', LocalBindAddress: host, LocalBindPort: 9_191 }]
  const Checks = [{ TTL: '1h', Status: 'passing' }]
  const Connect = { SidecarService: { Checks, Proxy: { LocalServiceAddress: host, Upstreams } } }
  await agent.put('/v1/agent/service/register', { Name: 'db', Address: host, Port: 8_001, Connect })
  const envoy = new SimulatedEnvoy(`http://${host}:8502`, 'db-sidecar-proxy')
  onTestFinished(() => envoy.close())
  const proxy = new ProxyProcess(host, ['-sidecar-for=db'], program)
  onTestFinished(async () => {
    await proxy.kill()
  })
  onTestFailed(() => console.log(proxy.output))
  await eventually('Envoy has its configuration', () => envoy.isComplete)
  await eventually('a call passes the proxy', async () => (await call({ host, port: 9_191 })) === 'db:hello')
}

/** Every component has a licence, with its text. */
function expectNotices(list: string, licences: string): void {
  const { bomFormat, components } = JSON.parse(list) as { bomFormat: string; components: Component[] }
  const [node, ...libraries] = components
  expect(bomFormat).toBe('CycloneDX')
  expect(node).toMatchObject({ name: 'node', version: process.versions.node })
  expect(node?.components).toContainEqual({
    type: 'library',
    name: 'openssl',
    version: process.versions.openssl,
  })
  expect(licences).toContain('Node.js is licensed for use as follows')
  expect(libraries.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['@grpc/grpc-js', 'classic-level']),
  )
  const sections = licences.split(/\n\n={80}\n\n/)
  const lacksText = ({ name, version }: Component): boolean =>
    !sections.some((text) => text.startsWith(`${name} ${version}: `) && text.length > 500)
  expect(libraries.filter((each) => each.purl !== undefined && lacksText(each))).toEqual([])
}

test('the executable takes nothing from the variables of an application, except for the size of the heap', async () => {
  const folder = newFolder()
  execFileSync('unzip', ['-q', release.file('*_linux_*.zip'), 'proconsul', '-d', folder])
  const agent = new AgentProcess(`${await claimNet()}.1`, 'guest', ['-dev'])
  agent.program = join(folder, 'proconsul')
  onTestFinished(async () => {
    await agent.kill()
  })
  await expectIndependence(agent, (args, variables) => run(args, variables, agent.program), folder)
})

test.each([
  ['*_linux_*.zip', 'unzip', '-l', ' docs/'],
  ['*.deb', 'dpkg-deb', '-c', '/usr/share/doc/proconsul/docs/'],
  ['proconsul-[0-9]*.tgz', 'tar', '-tf', 'package/docs/'],
])('%s contains the manual', (pattern, program, flag, folder) => {
  const listed = execFileSync(program, [flag, release.file(pattern)], { encoding: 'utf8' })
  for (const page of ['recovery.md', 'reference/recovery.md']) expect(listed).toContain(folder + page)
})

test('the archive holds one executable that runs where it is put', async () => {
  const root = cleanRoot([])
  execFileSync('unzip', ['-q', release.file('*_linux_*.zip'), '-d', join(root.folder, 'root')])
  root.run('cp /root/proconsul /usr/local/bin/; ln -s proconsul /usr/local/bin/consul')
  expect(root.run('consul version')).toMatch(/^Consul v/)
  expectNotices(root.run('cat /root/proconsul.cdx.json'), root.run('cat /root/LICENSE.txt'))
  await survivesItsLeader(root, '/usr/local/bin/proconsul', ['-hcl=performance { http_threads = 1 }'])
  await runsTheMesh(root.program('/usr/local/bin/proconsul'))
})

test('the Debian package brings a user, settings and a service, and only purging it removes the data', async () => {
  const root = cleanRoot(['passwd'], [release.file('*.deb')])
  root.run('dpkg -i /root/*.deb')
  const notice = (name: string): string => root.run(`cat /usr/share/doc/proconsul/${name}`)
  expectNotices(notice('proconsul.cdx.json'), notice('copyright'))
  expect(root.run('stat -c %U:%a /etc/proconsul.d /var/lib/proconsul')).toBe('root:750\nproconsul:750\n')
  expect(root.run('proconsul validate /etc/proconsul.d')).toContain('Configuration is valid')
  await servesAlone(root, '/usr/bin/proconsul')
  root.run('touch /var/lib/proconsul/node-id; dpkg --remove proconsul; test -e /var/lib/proconsul/node-id')
  root.run('dpkg --purge proconsul; ! test -e /var/lib/proconsul')
})

test('npm installs the packed project', async () => {
  const root = cleanRoot([], [release.file('proconsul-[0-9]*.tgz')])
  addNode(root)
  root.run('npm install --global --offline /root/*.tgz')
  expect(root.run('find /usr/local/lib/node_modules -name node -not -type d')).toBe('')
  await survivesItsLeader(root, '/usr/local/bin/proconsul')
})

test('programs import the packed project, and run an agent themselves', () => {
  const root = cleanRoot([], [release.file('proconsul-[0-9]*.tgz')])
  addNode(root)
  root.run('mkdir /root/app; cd /root/app; npm init -y; npm install /root/*.tgz')
  const program = `
    import { startAgent } from 'proconsul'
    const agent = await startAgent()
    console.log((await fetch(agent.address + '/v1/status/leader')).status)
    await agent.stop()`
  expect(root.run(`cd /root/app; node --input-type=module -e "${program}"`)).toBe('200\n')
})

test('npm installs the project from git, and npx runs it', async () => {
  expect(findProgram('git')).toBeDefined()
  const root = cleanRoot(['git'])
  addNode(root)
  const source = join(root.folder, 'root/source')
  const files = execFileSync('git', ['ls-files'], { cwd: project, encoding: 'utf8' }).trim().split('\n')
  for (const file of files) cpSync(join(project, file), join(source, file))
  root.run('cd /root/source; git init -q; git add .; git -c user.name=x -c user.email=x commit -qm x')
  root.run(
    'mkdir /root/app; cd /root/app; npm init -y; npm install git+file:///root/source; rm -r /root/source',
  )
  expect(root.run('find /root/app -name node -not -type d')).toBe('')
  expect(root.run('cd /root/app; npx proconsul version')).toMatch(/^Proconsul v/)
  expect(root.run('ls /root/app/node_modules/proconsul/docs/reference')).toContain('recovery.md')
  await servesAlone(root, '/root/app/node_modules/.bin/proconsul')
})
