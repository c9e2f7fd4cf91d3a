/** The manual as a website, built as users do. The first run installs its generator. */
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { endOf } from '../interop/program.ts'
import { eventually } from '../support/eventually.ts'
import { startBrowser } from './chromium.ts'

const root = join(import.meta.dirname, '../..')
const origin = 'http://127.0.0.1:4173'
const problems: string[] = []
let browser: Browser | undefined
let page: Page

beforeAll(async () => {
  const { code, output } = await endOf('env', [
    '-u',
    'NODE_ENV',
    'npm',
    `--prefix=${root}`,
    'run',
    'docs:build',
  ])
  expect(code, output).toBe(0)
  browser = await startBrowser()
  page = await browser.newPage()
  page.on('pageerror', (error) => problems.push(error.message))
  await page.route('**', (route) => {
    const url = new URL(route.request().url())
    if (url.origin === origin) return route.fulfill({ path: join(root, 'site/dist', url.pathname) })
    problems.push(`it loads ${url}`)
    return route.abort()
  })
  await page.goto(`${origin}/docs/index.html`)
  await eventually('the search opens', async () => {
    await page.keyboard.press('/')
    return page.locator('#localsearch-input').isVisible()
  })
})
afterAll(() => browser?.close())

test.each([
  ['paging through PagerDuty', 'monitoring'],
  ['rotating a key', 'encryption'],
  ['No cluster leader', 'recovery'],
  ['systemd-resolved', 'dns'],
  ['restore a backup', 'recovery'],
  ['register a service in .NET', 'services'],
  ['canary release', 'draining'],
  ['undo a configuration change', 'keys'],
  ['replace a dead server', 'recovery'],
  ['enable ACLs', 'access-control'],
  ['Helm chart', 'kubernetes'],
  ['migrate from Consul', 'moving-from-consul'],
  ['如何安装', 'zh-CN/installing'],
  ['阻塞查询', 'zh-CN/http-api'],
])('a search for "%s" has %s among its first three results', async (words, name) => {
  const results = page.locator('a.result')
  await page.fill('#localsearch-input', '')
  await results.first().waitFor({ state: 'detached' })
  await page.fill('#localsearch-input', words)
  await results.first().waitFor()
  const links = await Promise.all((await results.all()).slice(0, 3).map((each) => each.getAttribute('href')))
  expect(links.map((link) => link?.replace(/^\/docs\/|\.html.*/g, ''))).toContain(name)
})

test('the site loads nothing from outside, and has no errors', () => expect(problems).toEqual([]))
