/** The probe and the verdict together, on a process in which the test plants growth. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { usageOf, verdictOf, type Usage } from '../../bench/soak/verdict.ts'
import { keptMemory, withMemoryProbe } from '../support/agent-memory.ts'
import { runWith } from './soak-run.ts'

/** The functions exist from the start, and V8 compiles each at its first call. */
const program = `
  const body = 'x = x.a ? x.a + x.b : x;'.repeat(100)
  const source = Array.from({ length: 2_000 }, (_, at) => 'function f' + at + '(x) {' + body + '}')
  const functions = new Function('return [' + source.join() + ']')()
  source.length = 0
  const kept = []
  process.on('message', ({ compiled = 0, leaked = 0 }) => {
    for (const each of functions.slice(0, compiled)) each(0)
    for (let at = 0; at < leaked; at++) kept.push({ name: 'service-' + at, at })
    process.send('done')
  })
`

async function beforeAndAfter(growth: { compiled?: number; leaked?: number }): Promise<[Usage, Usage]> {
  const child = spawn(process.execPath, ['--no-flush-bytecode', '--eval', program], {
    env: withMemoryProbe,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const usageAfter = async (message: object): Promise<Usage> => {
    child.send(message)
    await once(child, 'message')
    // The resident memory of so young a process has not settled.
    return { ...usageOf(await keptMemory(child.pid), 0, 0), 'resident MB': 0 }
  }
  return [await usageAfter({}), await usageAfter(growth)]
}

const verdictFor = ([before, after]: [Usage, Usage]): string =>
  verdictOf(runWith((minute) => (minute <= 40 ? before : after))).text

test('2 MB of newly compiled code are no leak', async () => {
  const [before, after] = await beforeAndAfter({ compiled: 800 })
  expect(after['code MB'] - before['code MB']).toBeGreaterThan(1.5)
  expect(verdictFor([before, after])).toMatch(/^Passed/)
})

test('compiled code has a bound of its own', async () => {
  expect(verdictFor(await beforeAndAfter({ compiled: 2_000 }))).toMatch(/^Failed: code MB [^;]*$/)
})

test('20,000 small objects that stay are a leak, also beside newly compiled code', async () => {
  const usages = await beforeAndAfter({ compiled: 800, leaked: 20_000 })
  expect(verdictFor(usages)).toMatch(/^Failed: data MB [^;]*$/)
})
