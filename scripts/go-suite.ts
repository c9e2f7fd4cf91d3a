/**
 * Runs the tests of Consul's official Go client with our agent instead of Consul.
 *
 *     npm run go-suite                   all tests for supported features
 *     npm run go-suite -- 'KV|Session'   tests with matching names
 *
 * Needs Go 1.27 or newer and a module proxy, because the released module includes its tests. Building takes a minute,
 * running them about five minutes on two idle cores.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { createInterface } from 'node:readline'
import { beyond } from './go-suite-beyond.ts'

const client = 'github.com/hashicorp/consul/api@v1.34.5'
const kit = 'github.com/hashicorp/consul/sdk@v0.18.2'
const newestTooOldGo = 26
const proconsul = join(import.meta.dirname, '../bin/proconsul')

const folder = mkdtempSync(join(tmpdir(), 'proconsul-go-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))

requireGo()
bring(client, 'api')
bring(kit, 'sdk')
beMorePatient()
// The test kit does not know `ports.peering`, so all its servers would listen on the same port.
replace('api/peering_test.go', /\tt\.Parallel\(\)\n/g, '')
createCertificates()
process.exitCode = await runTests(process.argv[2] ?? '.')

function requireGo(): void {
  const { stdout } = spawnSync('go', ['version'], { encoding: 'utf8' })
  const minor = Number(/go1\.(\d+)/.exec(stdout ?? '')?.[1] ?? 0)
  if (minor > newestTooOldGo) return
  console.error(`This needs Go 1.${newestTooOldGo + 1} or newer in PATH; found: ${stdout?.trim() || 'none'}`)
  process.exit(1)
}

/** Copies a released module with its tests to a writable folder. */
function bring(module: string, name: string): void {
  const answer = execFileSync('go', ['mod', 'download', '-json', module], { cwd: folder, encoding: 'utf8' })
  const { Dir: source } = JSON.parse(answer) as { Dir: string }
  execFileSync('cp', ['-r', '--no-preserve=mode', source, join(folder, name)])
}

/**
 * The test kit allows two seconds for a response, and seven for most changes to become visible. On a busy machine this
 * would test the speed of the machine.
 */
function beMorePatient(): void {
  replace('sdk/testutil/retry/retryer.go', /Timeout: [27] \* time\.Second/g, 'Timeout: 60 * time.Second')
  replace('sdk/testutil/server.go', /StopTimeout: {4}10/, 'StopTimeout:    60')
  // The kit always waits two seconds for the start of an agent. Count them from its first response instead.
  const answered = /(resp\.Body\.Close\(\)\n\n\t\t)failed = false/
  replace('sdk/testutil/server.go', answered, '$1time.Sleep(2 * time.Second)\n\t\treturn nil')
}

function replace(name: string, pattern: RegExp, by: string): void {
  const file = join(folder, name)
  const before = readFileSync(file, 'utf8')
  const after = before.replace(pattern, by)
  if (after === before) throw new Error(`${name} no longer contains ${String(pattern)}`)
  writeFileSync(file, after)
}

/** The released module lacks the certificates for its tests, which have these names and are for `consul.test`. */
function createCertificates(): void {
  const places = {
    'client_certs/rootca.crt': 'consul-agent-ca.pem',
    'client_certs/server.crt': 'dc1-server-consul-0.pem',
    'client_certs/server.key': 'dc1-server-consul-0-key.pem',
    'client_certs/client.crt': 'dc1-client-consul-0.pem',
    'client_certs/client.key': 'dc1-client-consul-0-key.pem',
    'ca_path/cert1.crt': 'consul-agent-ca.pem',
    'hostname/CertAuth.crt': 'consul-agent-ca.pem',
    'hostname/Alice.crt': 'dc1-server-consul-0.pem',
    'hostname/Alice.key': 'dc1-server-consul-0-key.pem',
  }
  const cwd = join(folder, 'test')
  for (const name of ['client_certs', 'ca_path', 'hostname']) mkdirSync(join(cwd, name), { recursive: true })
  for (const line of [
    'ca create',
    'cert create -server -additional-dnsname=consul.test',
    'cert create -client',
  ])
    execFileSync(proconsul, ['tls', ...line.split(' ')], { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  for (const [name, made] of Object.entries(places)) copyFileSync(join(cwd, made), join(cwd, name))
}

interface Event {
  readonly Action: string
  readonly Test?: string
  readonly Output?: string
}

/** Prints the failures with their reasons, then the counts. Resolves with the exit code. */
async function runTests(names: string): Promise<number> {
  const bin = join(folder, 'bin')
  mkdirSync(bin)
  symlinkSync(proconsul, join(bin, 'consul'))
  const cwd = join(folder, 'api')
  execFileSync('go', ['mod', 'edit', '-replace=github.com/hashicorp/consul/sdk=../sdk'], { cwd })

  const skipped = Object.values(beyond).flat()
  const options = ['-json', '-count=1', '-vet=off', '-trimpath', '-parallel=4', '-timeout=60m']
  const args = ['test', ...options, `-run=${names}`, `-skip=^(${skipped.join('|')})$`, '.', './watch']
  const env = { ...process.env, PATH: `${bin}${delimiter}${process.env['PATH']}` }
  const tests = spawn('go', args, { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const code = new Promise<number>((resolve) => tests.on('close', (status) => resolve(status ?? 1)))

  const output = new Map<string, string>()
  const count = { pass: 0, fail: 0, skip: 0 }
  for await (const line of createInterface(tests.stdout)) {
    const { Action: action, Test: test, Output: text = '' } = JSON.parse(line) as Event
    if (test === undefined) continue
    const [parent = test] = test.split('/')
    if (action === 'output') output.set(parent, (output.get(parent) ?? '') + text)
    if (test !== parent || !(action in count)) continue
    count[action as keyof typeof count]++
    console.log(`${action} ${test}`)
    if (action !== 'pass') console.log(output.get(test))
    output.delete(test)
  }
  if (names === '.')
    for (const [reason, list] of Object.entries(beyond)) console.log(`not run, ${reason}: ${list.length}`)
  console.log(`${count.pass} passed, ${count.fail} failed, ${count.skip} skipped`)
  return count.pass === 0 ? 1 : code
}
