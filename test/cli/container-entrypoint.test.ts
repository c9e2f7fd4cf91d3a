/** What the image does before the agent starts; the image itself is tried in `test/containers`. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { commandTable } from '../../src/cli/command-table.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-image-'))
afterAll(() => rmSync(folder, { recursive: true }))

function install(name: string, script: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`)
  chmodSync(join(folder, name), 0o755)
}
install('proconsul', 'for word; do printf "%s\\0" "$word"; done')
install('consul', 'exec proconsul as consul "$@"')
install('id', 'if [ "$*" = -u ]; then echo "$FAKE_USER"; else echo 1000; fi')
install('chown', '[ -n "$FAKE_CHOWN" ] || exec /bin/chown "$@"; echo "$*" >> "$FAKE_CHOWN"')
install(
  'setpriv',
  `[ -z "$FAKE_POWERLESS" ] || exit 1
   while [ "\${1#--}" != "$1" ]; do flags="$flags $1"; shift; done
   if [ "$1" = sh ]; then exec "$@"; fi
   command=$1; shift; exec "$command" "as$flags" "$@"`,
)

type Variables = Readonly<Record<string, string>>

const entrypoint = join(import.meta.dirname, '../../bin/container-entrypoint')

function start(
  args: readonly string[],
  environment: Variables,
  file = entrypoint,
): { stdout: string; stderr: string } {
  const PATH = `${folder}:${process.env['PATH']}`
  const env = { PATH, TMPDIR: folder, FAKE_USER: '1000', ...environment }
  const result = spawnSync(file, args, { env, encoding: 'utf8' })
  expect(result.status, result.stderr).toBe(0)
  return result
}

/** What `proconsul` is called with. */
const run = (args: readonly string[], environment: Variables = {}): string[] =>
  start(args, environment).stdout.split('\0').slice(0, -1)

const usual = ['agent', '-data-dir=/consul/data', '-config-dir=/consul/config']

test('an agent uses the folders below /consul, and flags come last', () => {
  expect(run(['agent', '-dev', '-node=a b'])).toEqual([...usual, '-dev', '-node=a b'])
  expect(run(['members'])).toEqual(['members'])
  const elsewhere = { CONSUL_DATA_DIR: '/my data', CONSUL_CONFIG_DIR: '/etc/consul' }
  expect(run(['agent'], elsewhere)).toEqual(['agent', '-data-dir=/my data', '-config-dir=/etc/consul'])
})

test("commands for Consul's image, optionally starting with consul, work unchanged", () => {
  expect(run(['consul', 'agent', '-dev'])).toEqual(['as', 'consul', 'agent', '-dev'])
})

test('other programs run unchanged, but commands of proconsul take precedence over programs with the same name', () => {
  install('sometool', 'exec proconsul tool "$@"')
  expect(run(['sometool', '-x', 'a b'])).toEqual(['tool', '-x', 'a b'])
  for (const name of new Set(Object.keys(commandTable).map((words) => words.split(' ')[0] as string))) {
    install(name, 'echo wrong')
    expect(run([name, 'x']).at(-1)).toBe('x')
    rmSync(join(folder, name))
  }
})

test('root becomes another user that owns the data directory, or continues if that is impossible', () => {
  const data = join(folder, 'data')
  mkdirSync(data)
  const owned = join(folder, 'owned')
  const asRoot = { FAKE_USER: '0', FAKE_CHOWN: owned, CONSUL_DATA_DIR: data }
  const become = 'as --reuid=1000 --regid=1000 --clear-groups'
  expect(run(['members'], asRoot)).toEqual([become, 'members'])
  expect(readFileSync(owned, 'utf8')).toBe(`-R 1000:1000 ${data}\n`)
  expect(run(['members'], { ...asRoot, CONSUL_ALLOW_PRIVILEGED_PORTS: '' })).toEqual([
    `${become} --inh-caps=+net_bind_service --ambient-caps=+net_bind_service`,
    'members',
  ])
  expect(run(['members'], { ...asRoot, CONSUL_UID: '7', CONSUL_GID: '8' })[0]).toContain(
    '--reuid=7 --regid=8 ',
  )
  expect(run(['members'], { ...asRoot, FAKE_POWERLESS: '1' })).toEqual(['members'])
  expect(run(['members'], { ...asRoot, CONSUL_DISABLE_PERM_MGMT: '' })).toEqual(['members'])
})

/** The owner of each data directory in a volume. Those whose name ends in `consul` have Consul's log. */
type Owners = Readonly<Record<string, number>>

test.skipIf(process.getuid?.() !== 0).each<[Owners, string, number, Owners?]>([
  [{ a: 1000, 'b-consul': 100 }, 'a', 1000],
  [{ a: 1000, 'b-consul': 100 }, 'b-consul', 100],
  [{ a: 1000, 'b-consul': 100 }, 'new', 1000],
  [{ '.': 1000, 'old/consul': 100 }, '.', 1000],
  [{ '.': 1000, consul: 100 }, 'consul', 100],
  [{ 'a-consul': 100, 'b-consul': 7 }, 'b-consul', 7],
  [{ a: 7, b: 8 }, 'b', 1000, { b: 1000 }],
  [{ a: 1000, b: 0 }, 'a', 1000, { b: 1000 }],
  [{ '.': 7, 'diverged/1': 7 }, '.', 1000, { '.': 1000, 'diverged/1': 1000 }],
])('in a volume with %j, an agent in %s runs as %d, and takes no other data', (owners, used, user, taken) => {
  const volume = mkdtempSync(join(folder, 'volume-'))
  for (const [name, owner] of Object.entries(owners)) {
    mkdirSync(join(volume, name, 'raft'), { recursive: true })
    writeFileSync(join(volume, name, 'raft', name.endsWith('consul') ? 'raft.db' : 'CURRENT'), '')
    execFileSync('chown', ['-R', String(owner), join(volume, name)])
  }
  const [become] = run(['agent', `-data-dir=${join(volume, used)}`], {
    FAKE_USER: '0',
    CONSUL_DATA_DIR: volume,
  })
  const found = Object.keys(owners).map((name) => [name, statSync(join(volume, name, 'raft')).uid])
  expect(Object.fromEntries(found)).toEqual({ ...owners, ...taken })
  expect(become).toContain(`--reuid=${user} `)
})

test("the variables of Consul's image have the same meaning", () => {
  const words = run(['agent', '-client=0.0.0.0'], {
    CONSUL_BIND_INTERFACE: 'eth0',
    CONSUL_CLIENT_INTERFACE: 'eth1',
  })
  const host = {
    name: 'x',
    addresses: [
      { on: 'eth0', ip: '10.0.0.4' },
      { on: 'eth1', ip: '10.1.0.4' },
      { on: 'eth01', ip: '10.2.0.4' },
      { on: 'lo', ip: '::1' },
      { on: 'lo', ip: '127.0.0.1', flags: ['up', 'loopback'] },
    ],
  }
  const flags = words.slice(1).filter((word) => !word.startsWith('-config-dir'))
  const { config, problems } = loadConfig(flags, host, schema)
  expect(problems).toEqual([])
  expect(config).toMatchObject({
    bindHost: '10.0.0.4',
    clientHosts: ['0.0.0.0'],
  })
  expect(loadConfig(flags.slice(0, -1), host, schema).config?.clientHosts).toEqual(['10.1.0.4'])
  const loopback = run(['agent'], { CONSUL_BIND_INTERFACE: 'lo', CONSUL_CLIENT_INTERFACE: 'lo' })
  const ownFlags = loopback.slice(1).filter((word) => !word.startsWith('-config-dir'))
  expect(loadConfig(ownFlags, host, schema).config).toMatchObject({
    bindHost: '127.0.0.1',
    clientHosts: ['127.0.0.1'],
  })
  expect(run(['agent'], { CONSUL_BIND: '-bind=10.0.0.9', CONSUL_BIND_INTERFACE: 'eth0' })).toContain(
    '-bind=10.0.0.9',
  )
})

const dockerfile = readFileSync(join(import.meta.dirname, '../../Dockerfile'), 'utf8')
const defaultCommand = JSON.parse(/^CMD (.*)/m.exec(dockerfile)?.[1] ?? '') as string[]

test.each<[Variables, string]>([
  [
    { CONSUL_BOOTSTRAP_EXPECT: '3', CONSUL_RETRY_JOIN_ADDRESS: 'node1' },
    '-server -bootstrap-expect=3 -ui -client=0.0.0.0 -retry-join=node1',
  ],
  [
    { CONSUL_AGENT_MODE: 'server', CONSUL_DATACENTER: 'eu' },
    '-server -bootstrap-expect=1 -ui -client=0.0.0.0 -datacenter=eu',
  ],
  [{ CONSUL_SERVER_MODE: 'client', CONSUL_RETRY_JOIN: 'node1' }, '-ui -client=0.0.0.0 -retry-join=node1'],
])(
  "without a command, Bitnami's %j gives a warning with the flags, and the agent still starts",
  (variables, flags) => {
    const { stdout, stderr } = start(defaultCommand, variables)
    expect(stderr).toContain('NOTHING IS SAVED')
    expect(stderr).toContain(` agent ${flags}\n`)
    expect(stdout).toContain('-dev')
    expect(start(['agent', ...flags.split(' ')], variables).stderr).toBe('')
  },
)

test("Bitnami's volume alone gives the warning", () => {
  // A test must not create /bitnami, so a copy of the script looks for it in our folder.
  install('rerooted', readFileSync(entrypoint, 'utf8').replace(' /bitnami ', ' "$TMPDIR/bitnami" '))
  const warning = (): string => start(defaultCommand, {}, join(folder, 'rerooted')).stderr
  expect(warning()).toBe('')
  mkdirSync(join(folder, 'bitnami'))
  expect(warning()).toContain('NOTHING IS SAVED')
})

test("the variables of Consul's image give no warning", () => {
  expect(start(defaultCommand, { CONSUL_BIND_INTERFACE: 'eth0', CONSUL_LOCAL_CONFIG: '{}' }).stderr).toBe('')
})
