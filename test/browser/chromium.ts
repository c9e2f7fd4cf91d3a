import { chromium, type Browser } from 'playwright-core'
import { timeoutMs } from '../support/eventually.ts'
import { findProgram } from '../support/find-program.ts'

/** The first has the same engine, but builds no window with an address bar for each page, and needs less than half the time. */
const names = [
  'chromium-headless-shell',
  'chromium',
  'chromium-browser',
  'google-chrome',
  'google-chrome-stable',
]

function chromiumOnPath(): string {
  const found = names.map((name) => findProgram(name)).find((file) => file !== undefined)
  if (!found) throw new Error(`these tests need a browser: none of ${names.join(', ')} is on PATH`)
  return found
}

export function startBrowser(...args: readonly string[]): Promise<Browser> {
  return chromium.launch({
    executablePath: chromiumOnPath(),
    timeout: timeoutMs,
    args: [
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      ...args,
    ],
  })
}
