/** What scripts, shells and init systems expect of the commands. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith } from '../cli/fake-environment.ts'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const agent = new AgentProcess(`${await claimNet()}.1`, 's1', ['-dev'])
const cwd = mkdtempSync(join(tmpdir(), 'proconsul-scripting-'))
const environment = { CONSUL_HTTP_ADDR: `${agent.host}:8500`, SHELL: '/bin/sh' }
const env = { ...process.env, ...environment }
const shell = (line: string) => spawnSync('sh', ['-c', line], { cwd, env, encoding: 'utf8' })
const command = (...words: string[]) => runWith(words, { environment })

/** Reports its signals and input, and needs a moment to save its work. */
const worker = `
  const note = (text) => require('node:fs').appendFileSync(process.argv[2], text + ' ')
  for (const name of ['SIGHUP', 'SIGUSR2', 'SIGINT', 'SIGTERM']) process.on(name, () => note(name))
  process.on('SIGTERM', () => setTimeout(() => process.argv[3] || (note('saved'), process.exit()), 200))
  process.stdin.on('data', (line) => note(process.stdin.isTTY && String(line).trim()))
  setTimeout(() => process.exit(), 120_000)
  note(process.pid)`

/** Stops its child in two steps, as a supervisor stops one child after another. */
const supervisor = `
  trap 'sleep 0.1; kill -USR2 $child; until grep -q SIGUSR2 $JOB; do sleep 0.1; done; kill $child; wait' TERM
  setsid $WORKER & child=$!
  wait`

beforeAll(async () => {
  symlinkSync(proconsul, join(cwd, 'consul'))
  symlinkSync(process.execPath, join(cwd, 'node'))
  writeFileSync(join(cwd, 'worker.cjs'), worker)
  writeFileSync(join(cwd, 'supervisor.sh'), supervisor)
  await agent.start()
  await eventually('it has sessions', () => agent.put('/v1/session/create'))
})
afterAll(async () => {
  await agent.kill()
  rmSync(cwd, { recursive: true })
})

/** In `line`, `$JOB` is a new key, and `$WORKER` the program. */
async function start(line: string, { detached = false } = {}) {
  const JOB = crypto.randomUUID()
  const child = spawn('sh', ['-c', `exec ${line}`], {
    cwd,
    detached,
    env: { ...env, JOB, WORKER: `./node worker.cjs ${JOB}` },
  })
  const exited = once(child, 'exit').then(([code]) => code as number)
  const words = (): string[] =>
    existsSync(join(cwd, JOB)) ? readFileSync(join(cwd, JOB), 'utf8').trim().split(' ') : []
  const pid = await eventually('the program runs', () => Number(words()[0]))
  const isRunning = (): boolean => /\) [^Z]/.test(shell(`cat /proc/${pid}/stat`).stdout)
  onTestFinished(() => {
    child.kill('SIGKILL')
    if (isRunning()) process.kill(pid, 'SIGKILL')
  })
  const lose = () => command('kv', 'delete', `${JOB}/.lock`)
  const parent = Number(shell(`cut -d ' ' -f 4 /proc/${pid}/stat`).stdout)
  return { child, job: JOB, parent, exited, lose, isRunning, notes: () => words().slice(1).join(' ') }
}

describe.runIf(process.platform === 'linux')('on Linux', () => {
  test('a command has the name of its link, and shows its arguments', async () => {
    const { child } = await start('./consul lock $JOB $WORKER')
    expect(readFileSync(`/proc/${child.pid}/comm`, 'utf8')).toBe('consul\n')
    expect(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8')).toContain('\0lock\0')
    expect(readFileSync(`/proc/${agent.pid}/comm`, 'utf8')).toBe('proconsul\n')
  })

  test.each([
    ['ignored under nohup', false, 'SIGUSR2'],
    ['forwarded under a service manager', true, 'SIGHUP SIGUSR2'],
  ])('SIGHUP is %s', async (_, detached, expected) => {
    const { child, notes } = await start('./consul lock -shell=false $JOB $WORKER', { detached })
    child.kill('SIGHUP')
    if (detached) await eventually('it arrives', notes)
    child.kill('SIGUSR2')
    await eventually('the second arrives', () => notes().includes('SIGUSR2'))
    expect(notes()).toBe(expected)
  })

  test.each(['$JOB "$WORKER; true"', '-pass-stdin $JOB "setsid $WORKER; true"'])(
    'lock %s signals the program once, and waits for it',
    async (rest) => {
      const { child, exited, notes } = await start(`./consul lock ${rest}`)
      child.kill('SIGTERM')
      expect([await exited, notes()]).toEqual([1, 'SIGTERM saved'])
    },
  )

  test.each(['SIGTERM', 'SIGINT'] as const)(
    'lock outlives its program, however often it gets %s',
    async (name) => {
      const { child, exited, notes, isRunning } = await start('./consul lock -shell=false $JOB $WORKER')
      const again = setInterval(() => notes().includes('saved') || child.kill(name), 1)
      await exited.finally(() => clearInterval(again))
      expect([notes().includes('saved'), isRunning()]).toEqual([true, false])
    },
  )

  test('lock gives advice when SIGHUP ends the shell in front of its program', async () => {
    const { child } = await start('./consul lock $JOB "$WORKER; true"', { detached: true })
    child.kill('SIGHUP')
    expect(await text(child.stderr)).toContain('-shell=false')
  })

  test.each(['lock', 'lock -pass-stdin'])('%s lets a supervisor stop its own children', async (lock) => {
    const { child, exited, notes } = await start(`./consul ${lock} -shell=false $JOB sh supervisor.sh`)
    child.kill('SIGTERM')
    expect([await exited, notes()]).toEqual([1, 'SIGUSR2 SIGTERM saved'])
  })

  test('a descendant that outlasts the grace period of a lost lock is killed', async () => {
    const { exited, lose, notes, isRunning } = await start(
      './consul lock -pass-stdin $JOB "setsid $WORKER stubborn; true"',
    )
    await lose()
    expect([await exited, notes(), isRunning()]).toEqual([1, 'SIGTERM', false])
  })

  test('a program does not outlive the lock when a signal kills only its shell', async () => {
    const { child, exited, notes } = await start('./consul lock $JOB "$WORKER; true"')
    child.kill('SIGUSR2')
    await exited
    expect(notes()).toContain('saved')
  })

  const onTerminal = (line: string): string =>
    `script -qec '${line} & echo $! >$JOB.pid; sleep 120' /dev/null`
  test.for([
    ['lock', '$JOB "$WORKER; true"'],
    ['lock', '$JOB "($WORKER &); sleep 120"'],
    ['lock', '$JOB "timeout 120 $WORKER; true"'],
    ['lock', '-pass-stdin $JOB "setsid $WORKER; true"'],
    ['its process group', '$JOB "$WORKER; true"'],
    ['its process group', '-pass-stdin -shell=false $JOB $WORKER'],
    ['lock on a terminal', '-pass-stdin $JOB "($WORKER &); sleep 120"'],
  ])('SIGKILL to %s ends the program of lock %s', async ([target, rest], { skip }) => {
    const hasTerminal = target === 'lock on a terminal'
    if (hasTerminal && !existsSync('/usr/bin/script')) skip()
    const line = `./consul lock ${rest}`
    const { child, job, isRunning } = await start(hasTerminal ? onTerminal(line) : line, { detached: true })
    const pid = hasTerminal ? Number(readFileSync(join(cwd, `${job}.pid`), 'utf8')) : Number(child.pid)
    process.kill(target === 'its process group' ? -pid : pid, 'SIGKILL')
    await eventually('it has ended', () => !isRunning())
  })

  test.each(['lock', 'lock -pass-stdin'])(
    'after a normal exit under %s, a daemon keeps running',
    async (lock) => {
      const { exited, notes, isRunning } = await start(`./consul ${lock} $JOB "$WORKER &"`)
      expect([await exited, notes(), isRunning()]).toEqual([0, '', true])
    },
  )

  test.runIf(existsSync('/usr/bin/script'))(
    '-pass-stdin reads a terminal, and ends a program that has lost its parent',
    async () => {
      const { child, exited, lose, notes } = await start(
        `script -qec 'exec ./consul lock -pass-stdin $JOB "($WORKER </dev/tty &); sleep 120"' /dev/null`,
      )
      child.stdin.write('hello\n')
      await eventually('it reads', notes)
      await lose()
      expect([await exited, notes()]).toEqual([1, 'hello SIGTERM saved'])
    },
  )

  test.runIf(existsSync('/usr/bin/script')).each([
    ['forwarded although the output is redirected', '', 'SIGHUP SIGUSR2'],
    ['ignored under nohup', 'nohup', 'SIGUSR2'],
  ])('in a terminal, SIGHUP is %s', async (_, prefix, expected) => {
    const { notes, parent } = await start(
      `script -qec '${prefix} ./consul lock -shell=false $JOB $WORKER >/dev/null 2>&1; true' /dev/null`,
    )
    process.kill(parent, 'SIGHUP')
    process.kill(parent, 'SIGUSR2')
    await eventually('both had their turn', () => expect(notes().split(' ').sort().join(' ')).toBe(expected))
  })

  test('a value keeps bytes that are not UTF-8, and a key with them is rejected', async () => {
    expect(shell(`./consul kv put latin "$(printf 'caf\\351')"`).status).toBe(0)
    expect(await agent.get('/v1/kv/latin')).toMatchObject([{ Value: 'Y2Fm6Q==' }])
    for (const verb of ['put', 'delete'])
      expect(shell(`./consul kv ${verb} "$(printf 'caf\\351')"`)).toMatchObject({
        status: 1,
        stderr: expect.stringContaining('not valid UTF-8'),
      })
    expect(shell('./consul kv put \uFFFD x').status).toBe(0)
  })
})

test('an export that is cut short fails', async () => {
  await agent.put('/v1/kv/large', 'x'.repeat(400_000))
  expect(shell('ulimit -f 400; ./consul kv export large > export.json')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Error writing the output'),
  })
})

test('a sync whose output fails still exits with what it wrote', async () => {
  await agent.put('/v1/kv/staged/a', '1')
  expect(shell('./consul kv sync kv:staged live > /dev/full')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('Error writing the output'),
  })
  expect(await agent.get('/v1/kv/live/a?raw')).toBe(1)
})

test('an import finishes without a reader, and puts one slash after its prefix', async () => {
  const names = Array.from({ length: 100 }, (_, at) => `/${100 + at}`)
  writeFileSync(join(cwd, 'keys.json'), JSON.stringify(names.map((key) => ({ key }))))
  expect(shell('{ ./consul kv import -prefix=pre @keys.json; echo $? >&2; } | true').stderr).toBe('0\n')
  expect(await agent.get('/v1/kv/pre?keys')).toEqual(names.map((name) => `pre${name}`))
  expect(await command('kv', 'import', '-prefix=p', '[{"key":"a"},{"key":"/a"}]')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('would both become p/a'),
  })
})

test('an empty token file does not discard the token', async () => {
  const recorded = new RecordedAgent({})
  await recorded.start()
  onTestFinished(() => recorded.stop())
  const variables = { CONSUL_HTTP_ADDR: recorded.address, CONSUL_HTTP_TOKEN: 'secret' }
  await runWith(['kv', 'get', 'a'], { environment: { ...variables, CONSUL_HTTP_TOKEN_FILE: '/dev/null' } })
  await runWith(['kv', 'get', '-token-file=/dev/null', 'a'], { environment: variables })
  expect(recorded.asked).toEqual(['GET /v1/kv/a secret', 'GET /v1/kv/a secret'])
})

test('a service can have a socket, and a watch a filter', async () => {
  for (const id of ['a', 'b'])
    await command('services', 'register', '-name=db', `-id=${id}`, `-socket=/run/${id}`)
  const filter = '-filter=Service.ID == "b"'
  const { stdout } = await command('watch', '-type=service', '-service=db', filter)
  expect(JSON.parse(stdout)).toMatchObject([{ Service: { SocketPath: '/run/b' } }])
  expect((await command('watch', '-type=key', '-key=a', filter)).stderr).toContain(
    'Invalid parameters: [filter]',
  )
})

test('DebugConfig has the default wait of queries', async () => {
  expect(await agent.get('/v1/agent/self')).toMatchObject({
    DebugConfig: { Queries: { defaultWaitMs: 300_000 } },
  })
})
