/** Takes screenshots of the page as it is in `ui/` now, with the data of a running agent. */
import type { Browser, BrowserContext, Page } from 'playwright-core'
import { loadUiFiles, uiReply } from '../../src/api/http/ui-files.ts'
import { managementToken } from './day.ts'
import type { incidents, misleadingIncidents } from './incidents.ts'

export interface Shot {
  readonly file: string
  /** Below `/ui/`. */
  readonly path: string
  /** Words of `lookWords`. Without any: light, English, desktop. */
  readonly look: readonly string[]
  /** Selectors to click, `key=KEY` to press, `type=TEXT`, and `import=JSON`. */
  readonly steps?: readonly string[]
  /** By path, changes what the agent answers. */
  readonly answers?: Readonly<Record<string, (json: object) => object>>
  /** Taken on an agent of its own, during this incident. */
  readonly incident?: keyof typeof incidents | keyof typeof misleadingIncidents
  /** Taken on an agent of its own, with this many namespaces besides `default`. */
  readonly namespaces?: number
  readonly isAnonymous?: boolean
  readonly width?: number | undefined
  /** Without it, the whole page. */
  readonly height?: number | undefined
}

export const lookWords = ['light', 'dark', 'en', 'zh', 'desktop', 'phone']
const files = await loadUiFiles()
const quietMs = 1_200
const loadMsMax = 20_000

async function contextFor(browser: Browser, shot: Shot): Promise<BrowserContext> {
  const { look, width = look.includes('phone') ? 360 : 1_280, height = 800 } = shot
  const context = await browser.newContext({
    colorScheme: look.includes('dark') ? 'dark' : 'light',
    locale: look.includes('zh') ? 'zh-CN' : 'en-GB',
    viewport: { width, height },
    reducedMotion: 'reduce',
  })
  await context.route(
    ({ pathname }) => pathname.startsWith('/ui/'),
    (route) => {
      const { status, headers, body } = uiReply(files, new URL(route.request().url()).pathname)
      return route.fulfill({ status, headers: headers as Record<string, string>, body: body as Buffer })
    },
  )
  for (const [path, change] of Object.entries(shot.answers ?? {})) {
    await context.route(
      ({ pathname }) => pathname === path,
      async (route) => {
        // The page may close while a request runs.
        const response = await route.fetch().catch(() => undefined)
        const json = await response?.json().catch(() => undefined)
        if (response && json) await route.fulfill({ response, json: change(json) }).catch(() => {})
      },
    )
  }
  // The agent's default token may do everything, so a reader without rights needs the anonymous one.
  if (shot.isAnonymous) await context.setExtraHTTPHeaders({ 'X-Consul-Token': 'anonymous' })
  else await context.addInitScript(`sessionStorage.setItem('proconsul-token', '${managementToken}')`)
  return context
}

/** Resolves when the page has a heading and has stopped changing. */
async function settled(page: Page): Promise<void> {
  await page.locator('h1').waitFor()
  await page.evaluate(`new Promise((resolve) => {
    let timer = setTimeout(resolve, ${quietMs})
    setTimeout(resolve, ${loadMsMax})
    new MutationObserver(() => {
      clearTimeout(timer)
      timer = setTimeout(resolve, ${quietMs})
    }).observe(document.body, { childList: true, subtree: true })
  })`)
  // A worker lays the graph out, and changes nothing meanwhile.
  await page.locator('.graph[aria-busy=true]').waitFor({ state: 'detached' })
}

function perform(page: Page, step: string): Promise<void> {
  if (step.startsWith('key=')) return page.keyboard.press(step.slice('key='.length))
  if (step.startsWith('type=')) return page.keyboard.type(step.slice('type='.length))
  if (step.startsWith('import=')) {
    const buffer = Buffer.from(step.slice('import='.length))
    return page
      .locator('[type=file]')
      .setInputFiles({ name: 'keys.json', mimeType: 'application/json', buffer })
  }
  return page.locator(step).first().click()
}

export async function take(browser: Browser, host: string, shot: Shot): Promise<void> {
  const context = await contextFor(browser, shot)
  try {
    const page = await context.newPage()
    page.on('pageerror', (error) => console.error(`${shot.file}: ${error.stack}`))
    await page.goto(`http://${host}:8500/ui/${shot.path}`)
    await settled(page)
    for (const step of shot.steps ?? []) {
      await perform(page, step)
      await settled(page)
    }
    await page.screenshot({ path: shot.file, fullPage: shot.height === undefined, caret: 'hide' })
    console.log(shot.file)
  } finally {
    await context.close()
  }
}
