import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed } from 'vitest'
import type { AgentProcess } from '../support/agent-process.ts'
import { timeoutMs } from '../support/eventually.ts'
import { startBrowser } from './chromium.ts'

export { startBrowser }

/** How many times slower than here the page runs: `SLOWDOWN=10 npm test -- browser`. */
const slowdown = Number(process.env['SLOWDOWN'] ?? 1)

/** Requests take a while too, each a different one, so that they are answered in another order. */
async function slowDown(page: Page): Promise<void> {
  const devtools = await page.context().newCDPSession(page)
  await devtools.send('Emulation.setCPUThrottlingRate', { rate: slowdown })
  await page.route('**/v1/**', async (route) => {
    await sleep(Math.random() * 50 * slowdown)
    // The page may have been closed in the meantime.
    await route.fallback().catch(() => {})
  })
}

/** A page with the patience of our tests. What breaks in it, or its security policy, is told in `faults`. */
export async function openPage(
  browser: Browser,
  faults: string[],
  options: BrowserContextOptions = {},
): Promise<Page> {
  // The headless shell refuses the clipboard unless it is granted.
  const page = await browser.newPage({ locale: 'en-US', permissions: ['clipboard-write'], ...options })
  page.setDefaultTimeout(timeoutMs)
  if (slowdown > 1) await slowDown(page)
  page.on('pageerror', (error) => faults.push(String(error.stack)))
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) faults.push(message.text())
  })
  return page
}

interface Served {
  start(): Promise<unknown>
  stop(): Promise<unknown>
  output(): string
}

export const served = (agent: AgentProcess): Served => ({
  start: () => agent.start(),
  stop: () => agent.kill(),
  output: () => agent.output,
})

/** Gives each test a new page, with what is served running behind it. Whatever breaks in the page fails the test. */
export function pageForEachTest({ start, stop, output }: Served, use: (page: Page) => void): void {
  const faults: string[] = []
  let browser: Browser
  let page: Page
  beforeAll(async () => {
    browser = await startBrowser()
    await start()
  })
  afterAll(async () => {
    await browser.close()
    await stop()
  })
  beforeEach(async () => {
    page = await openPage(browser, faults)
    use(page)
    onTestFailed(() => console.log(output()))
  })
  afterEach(async () => {
    await page.close()
    expect(faults.splice(0)).toEqual([])
  })
}
