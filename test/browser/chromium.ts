import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { chromium, type Browser } from 'playwright-core'
import { patienceMs } from '../support/eventually.ts'

const names = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable']

function chromiumOnPath(): string {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  const found = folders.flatMap((folder) => names.map((name) => join(folder, name))).find(isExecutable)
  if (!found) throw new Error(`these tests need a browser: none of ${names.join(', ')} is on PATH`)
  return found
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}

export function startBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: chromiumOnPath(),
    timeout: patienceMs,
    args: [
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  })
}
