/**
 * The manual, typed in as it stands: the cluster of docs/first-cluster.md, then the commands of every page that can run beside it.
 * Only the addresses are others, so that tests do not meet. A command that fails, or a name that DNS does not find,
 * fails the page.
 */
import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { proconsul, run } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'
import { claimNet } from '../support/loopback-net.ts'
import { programs, shellExamples, type Example } from '../support/shell-examples.ts'
import { moreCommands } from './more-commands.ts'

const root = join(import.meta.dirname, '../..')
const tools = ['bash', 'curl', 'dig', 'jq', 'python3', 'timeout']
const isReady = tools.every((name) => findProgram(name) !== undefined)
const folder = mkdtempSync(join(tmpdir(), 'proconsul-manual-'))
const started: { readonly child: ChildProcess; readonly ended: Promise<unknown> }[] = []
let output = ''

/** Many programs start here, each of which may be as slow as others are alone. */
const slowMs = 3 * timeoutMs

/** What cannot run here, and why. */
const elsewhere: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [
    /…|(?<![."])\b(ID|NEW|OLD|NODE|NAME|DIRECTORY|REPOSITORY|VERSION|LEADER|SERVER|CONSUL_SERVER)\b/,
    'the reader fills in a word',
  ],
  [/\b(10|172|192|198)(\.\d+){3}\b/, 'it names another host'],
  [/\/(var|etc|opt|usr)\//, 'it is about an installed agent'],
  [/https:/, 'it names another host'],
  [/last\.snap/, 'the command that saves it names another host'],
  [/^proconsul (leave|force-leave|reload|exec|keyring|rtt)/, 'the cluster is not made for it'],
  [/^proconsul acl /, 'it needs ACLs; namespace-access/tokens.test.ts runs it'],
  [/kv sync .*-verify|kv revert/, 'it needs a service that reads the keys, or the number of a change'],
  [/kv:(test|config)\/|test\.token/, 'it needs a test environment'],
  [/^curl -N/, 'it never ends'],
  [/-data-dir=rescue/, 'it needs the files of a diverged server; diverged.test.ts runs it'],
]

const examplesOf = (name: string): Example[] => shellExamples(readFileSync(join(root, name), 'utf8'), name)
const canRun = ({ command }: Example): boolean =>
  programs.test(command) && !elsewhere.some(([pattern]) => pattern.test(command))

/** Agents and web servers keep their terminal, or end with `&`. */
const staysOn = ({ command }: Example): boolean => /^proconsul agent|&$/.test(command)

const environment = { ...process.env, PATH: `${dirname(proconsul)}:${process.env['PATH']}` }

function start({ command }: Example, net: string, variables: object = {}): void {
  const text = moved(command, net).replace(/ &$/, '')
  const child = spawn('bash', ['-c', `exec ${text}`], { cwd: folder, env: { ...environment, ...variables } })
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
  started.push({ child, ended: new Promise((resolve) => child.on('close', resolve)) })
}

const moved = (text: string, net: string): string => text.replaceAll('127.0.0.', `${net}.`)

/** Stands for the reader, who looks twice before giving up: what was just registered is in DNS a moment later. */
const reader = `
set -eE -o pipefail
trap 'echo "$place: $BASH_COMMAND" >&2' ERR
consul() { proconsul "$@"; }
curl() { command curl --silent --show-error --fail-with-body --max-time 30 "$@"; }
dig() {
  for try in $(seq 100); do
    [ -z "$(command dig +short +tries=1 "$@")" ] || return 0
    sleep 0.1
  done
  return 1
}
`

/** Types commands in one shell, one after the other. */
async function type(examples: readonly Example[], net: string, agent: string): Promise<void> {
  const typed = examples.map(({ place, command, fails }) => {
    const text = moved(command.replaceAll('localhost', '127.0.0.1'), net)
    return `place=${place}\n${fails ? `if ${text}; then false; fi` : text}`
  })
  const script = [reader, ...typed].join('\n')
  const { code, stdout, stderr } = await run(
    [`${slowMs / 1_000}`, 'bash', '-c', `cd ${folder}\n${script}`],
    { PATH: environment.PATH, CONSUL_HTTP_ADDR: `${agent}:8500` },
    'timeout',
  )
  expect(code, `${stdout}\n${stderr}`).toBe(0)
}

const [tour, datacenters, peers] = [await claimNet(), await claimNet(), await claimNet()]
const web = `${tour}.5`

beforeAll(async () => {
  if (!isReady) return
  // What the pages take for granted.
  writeFileSync(join(folder, 'backup.sh'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(folder, 'health'), 'well')
  mkdirSync(join(folder, 'data'))
  mkdirSync(join(folder, 'shop'))
  writeFileSync(join(folder, 'shop/data.yaml'), 'basket:\n  limit: 20\n')
  for (const example of examplesOf('docs/first-cluster.md').filter(staysOn)) start(example, tour)
  await eventually(
    'the cluster of docs/first-cluster.md is complete',
    async () => {
      const { stdout } = await run(['members', `-http-addr=${web}:8500`])
      const { code } = await run(['kv', 'put', `-http-addr=${web}:8500`, 'ready', 'yes'])
      return stdout.match(/ alive /g)?.length === 4 && code === 0
    },
    slowMs,
  )
})

afterAll(async () => {
  for (const { child } of started) child.kill('SIGKILL')
  await Promise.all(started.map(({ ended }) => ended))
  rmSync(folder, { recursive: true, force: true })
})

test.skipIf(!isReady)('docs/first-cluster.md', async () => {
  onTestFailed(() => console.log(output))
  const examples = examplesOf('docs/first-cluster.md').filter(
    (example) => canRun(example) && !staysOn(example),
  )
  expect(examples.length).toBeGreaterThan(5)
  await type(examples, tour, web)
})

// Other pages take it that an agent runs on this host, with these services.
const services = `
curl -X PUT http://127.0.0.1:8500/v1/kv/config/port -d 80
for name in shop web; do
  curl -X PUT http://127.0.0.1:8500/v1/agent/service/register -d '{"Name": "'$name'", "Port": 8080, "Tags": ["v1", "v2"]}'
done`
/** These pages need other clusters, and have their own tests. `cli.md` is a reference. */
const elsewherePages = [
  'first-cluster.md',
  'access-control.md',
  'cli.md',
  'datacenters.md',
  'kubernetes.md',
  'mesh.md',
  'peering.md',
  'secured-cluster.md',
]
const pages = readdirSync(join(root, 'docs'))
  .filter((name) => name.endsWith('.md') && !elsewherePages.includes(name))
  .flatMap((name) => [`docs/${name}`, `docs/reference/${name}`])
  .filter((name) => existsSync(join(root, name)))
  .map((name) => [name, examplesOf(name).filter((example) => canRun(example) && !staysOn(example))] as const)
  .filter(([, examples]) => examples.length > 0)

const more: Example[] = [{ place: 'more-commands.ts', command: moreCommands, fails: false }]

test.skipIf(!isReady).each([...pages, ['commands that no page shows', more] as const])(
  '%s',
  async (_, examples) => {
    onTestFailed(() => console.log(output))
    const here = [{ place: 'before', command: services, fails: false }, ...examples].map((example) => {
      return { ...example, command: example.command.replace(/127\.0\.0\.1|localhost/g, '127.0.0.5') }
    })
    await type(here, tour, web)
  },
)

test.skipIf(!isReady)('docs/mesh.md', async () => {
  onTestFailed(() => console.log(output))
  // The cluster of docs/first-cluster.md stands in for the page's own agent.
  const typed = examplesOf('docs/mesh.md').filter(
    (example) => canRun(example) && !/agent -dev|GRPC_XDS_BOOTSTRAP/.test(example.command),
  )
  const examples = typed.map((example) => {
    // On a busy machine, starting the proxies uses up the retries that are meant for their first health check.
    const command = example.command.replace('--retry 20', `--retry ${timeoutMs / 1_000}`)
    return { ...example, command: command.replaceAll('127.0.0.1', '127.0.0.5') }
  })
  // Its proxies need the registrations before them, and the calls after them need the proxies.
  const [first, last] = [examples.findIndex(staysOn), examples.findLastIndex(staysOn)]
  await type(examples.slice(0, first), tour, web)
  for (const example of examples.slice(first, last + 1))
    start(example, tour, { CONSUL_HTTP_ADDR: `${web}:8500` })
  await type(examples.slice(last + 1), tour, web)
})

test.skipIf(!isReady)('docs/datacenters.md', async () => {
  onTestFailed(() => console.log(output))
  const examples = examplesOf('docs/datacenters.md').filter(canRun)
  for (const example of examples.filter(staysOn)) start(example, datacenters)
  const agent = `${datacenters}.2`
  await eventually(
    'each datacenter knows the other',
    async () => {
      const { code } = await run([
        'kv',
        'put',
        `-http-addr=${agent}:8500`,
        '-datacenter=west',
        'ready',
        'yes',
      ])
      return code === 0
    },
    slowMs,
  )
  await type(
    examples.filter((example) => !staysOn(example)),
    datacenters,
    agent,
  )
})

test.skipIf(!isReady)('docs/peering.md', async () => {
  onTestFailed(() => console.log(output))
  const examples = examplesOf('docs/peering.md')
  for (const example of examples.filter(staysOn)) start(example, peers)
  for (const agent of [`${peers}.2`, `${peers}.3`])
    await eventually(
      `${agent} accepts writes of the newest format`,
      async () =>
        (await run(['namespace', 'create', `-http-addr=${agent}:8500`, '-name=ready', '-production']))
          .code === 0,
      slowMs,
    )
  await type(
    examples.filter((example) => !staysOn(example)),
    peers,
    `${peers}.2`,
  )
})
