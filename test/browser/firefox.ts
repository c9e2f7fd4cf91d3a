/**
 * Drives an ordinary Firefox over WebDriver BiDi. Playwright 1.66 cannot open a page in Firefox ESR 153, which
 * lacks the command `emulation.setMediaFeaturesOverride`.
 */
import { spawn } from 'node:child_process'
import { on, once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'

/** What a test for several browsers may use. Clicks and keys are real input, as the clipboard requires. */
export interface Tab {
  goto(url: string): Promise<unknown>
  /** For primitive results. */
  evaluate(expression: string): Promise<unknown>
  click(xpath: string): Promise<unknown>
  paste(): Promise<unknown>
}

/** Runs until the test ends. Resolves with the URL of its remote control. */
function launch(address: string): Promise<string> {
  const program = findProgram('firefox-esr') ?? findProgram('firefox')
  if (!program) throw new Error('this test needs Firefox: neither firefox-esr nor firefox is on PATH')
  const profile = mkdtempSync(join(tmpdir(), 'proconsul-firefox-'))
  writeFileSync(
    join(profile, 'user.js'),
    `user_pref("network.dns.forceResolve", "${address}");
    user_pref("network.proxy.type", 0);
    user_pref("intl.accept_languages", "en-US");`,
  )
  const child = spawn(program, ['--headless', '--profile', profile, '--remote-debugging-port=0'], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const closed = once(child, 'close')
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await closed
    rmSync(profile, { recursive: true, maxRetries: 5 })
  })
  let output = ''
  child.stderr.on('data', (chunk) => (output += String(chunk)))
  return eventually('Firefox listens', async () => /ws:\S+(?=\s)/.exec(output)?.[0])
}

async function connect(url: string): Promise<<Result>(method: string, params: object) => Promise<Result>> {
  const socket = new WebSocket(`${url}/session`)
  await once(socket, 'open', { signal: AbortSignal.timeout(timeoutMs) })
  let lastId = 0
  return async (method, params) => {
    const id = ++lastId
    socket.send(JSON.stringify({ id, method, params }))
    for await (const [{ data }] of on(socket, 'message', { signal: AbortSignal.timeout(timeoutMs) })) {
      const reply = JSON.parse(data)
      if (reply.error || reply.result?.exceptionDetails) throw new Error(`${method}: ${data}`)
      if (reply.id === id) return reply.result
    }
  }
}

const commandKey = process.platform === 'darwin' ? '\uE03D' : '\uE009'

/** It resolves every name to `address`, so it reaches no other host. */
export async function openFirefox(address: string): Promise<Tab> {
  const send = await connect(await launch(address))
  await send('session.new', { capabilities: {} })
  const { context } = await send<{ context: string }>('browsingContext.create', { type: 'tab' })
  const run = (expression: string) =>
    send<{ result: { value?: unknown; sharedId?: string } }>('script.evaluate', {
      expression,
      target: { context },
      awaitPromise: true,
    })
  const perform = (type: string, actions: readonly object[]) =>
    send('input.performActions', { context, actions: [{ type, id: type, actions }] })
  return {
    goto: (url) => send('browsingContext.navigate', { context, url, wait: 'complete' }),
    evaluate: async (expression) => (await run(expression)).result.value,
    async click(xpath) {
      const reveal = `{
        const element = document.evaluate(${JSON.stringify(xpath)}, document).iterateNext()
        element?.scrollIntoView({ block: 'center' })
        new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => resolve(element))))
      }`
      const sharedId = await eventually(`${xpath} appears`, async () => (await run(reveal)).result.sharedId)
      return perform('pointer', [
        { type: 'pointerMove', x: 0, y: 0, origin: { type: 'element', element: { sharedId } } },
        { type: 'pointerDown', button: 0 },
        { type: 'pointerUp', button: 0 },
      ])
    },
    paste: () =>
      perform(
        'key',
        ['keyDown', 'keyUp'].flatMap((type) => [commandKey, 'v'].map((value) => ({ type, value }))),
      ),
  }
}
