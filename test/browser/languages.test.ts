/** The web page in the languages that it knows. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ifFull } from '../support/full.ts'
import { openPage, startBrowser } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const settings = `acl { enabled = true, default_policy = "allow", tokens { initial_management = "${management}" } }`
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev', `-hcl=${settings}`])
const name = 'خدمة-الدفع'
const faults: string[] = []
let browser: Browser
let page: Page

beforeAll(async () => {
  browser = await startBrowser()
  await agent.start()
  const check = { Name: 'queue', TTL: '24h', Status: 'critical' }
  await agent.put('/v1/agent/service/register', { Name: name, Tags: ['canary'], Check: check })
  await agent.put(`/v1/agent/check/fail/service:${encodeURIComponent(name)}?note=full`)
  await agent.put('/v1/kv/shop/prices', '{"apple":1}')
})
afterAll(async () => {
  await browser.close()
  await agent.kill()
})
beforeEach(async () => {
  page = await openPage(browser, faults, { locale: 'zh-CN' })
  onTestFailed(() => console.log(agent.output))
})
afterEach(async () => {
  await page.close()
  expect(faults.splice(0)).toEqual([])
})

const open = (view = '') => page.goto(`http://${agent.host}:8500/ui/${view}`)

/** Words that are not Chinese, except in what somebody chose. */
const foreignWords = `(() => {
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
  const found = []
  while (texts.nextNode())
    if (!texts.currentNode.parentElement.closest('[translate=no]')) found.push(texts.currentNode.data)
  return found.filter((text) => /[a-z]{3}/i.test(text.replaceAll(/Proconsul|HCL|JSON|YAML|TOML|XML|Agent|Leader|Follower|Server|Accessor|Secret/g, '')))
})()`

/** With their titles. */
const views = {
  '': '概览',
  timeline: '时间线',
  services: '服务',
  [`services/${encodeURIComponent(name)}`]: name,
  'services/absent': 'absent',
  nodes: '节点',
  'nodes/solo': 'solo',
  kv: '键值',
  'kv/shop/': 'shop',
  'kv/shop/?view=compare&from=other': 'shop',
  'kv/shop/prices': 'prices',
  'kv/shop/new': 'new',
  access: '访问控制',
  'access/denials': '拒绝记录',
  'access/tokens': '令牌',
  'access/policies/new': '新建策略',
  'dc1/unknown': '页面不存在',
}

test('Chinese readers see every view in Chinese, and only names as they are', async () => {
  await open()
  await page.evaluate(`sessionStorage.setItem('proconsul-token', '${management}')`)
  for (const [view, title] of Object.entries(views)) {
    await open(view)
    await eventually(`the title is ${title}`, async () => (await page.title()) === `${title} · Proconsul`)
    await page.getByRole('heading', { level: 1 }).waitFor()
    await page.getByText('Leader：solo').waitFor()
    expect(await page.evaluate('document.documentElement.lang')).toBe('zh-CN')
    expect(await page.evaluate(foreignWords), view).toEqual([])
  }
})

test('the reader can choose another language, which the browser remembers', async () => {
  await open('services')
  await page.getByRole('button', { name: 'English' }).click()
  await page.getByRole('heading', { name: 'Services' }).waitFor()
  await page.reload()
  await page.getByRole('heading', { name: 'Services' }).waitFor()
  expect(await page.evaluate('document.documentElement.lang')).toBe('en')
  await page.getByRole('button', { name: '中文' }).click()
  await page.getByRole('heading', { name: '服务' }).waitFor()
})

test('names are isolated from the text around them, and not translated', async () => {
  await open('services')
  await page.getByRole('button', { name: 'English' }).click()
  const row = page.locator('.rows a.row', { hasText: name })
  await row.getByText('0 of 1 healthy').waitFor()
  await open()
  await row.waitFor()
  await agent.put(`/v1/agent/check/pass/service:${encodeURIComponent(name)}`)
  const change = page.locator('.events li', { hasText: name }).filter({ hasText: 'recovered' })
  await eventually('the change has a line', async () => (await change.count()) > 0)
  expect(await change.locator('bdi', { hasText: name }).first().getAttribute('translate')).toBe('no')
})

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

test.each(['en-US', ...ifFull('zh-CN')])(
  'all views are accessible in %s, with a name in Arabic',
  async (locale) => {
    // Otherwise the security policy of the page would not let the checker in.
    const checked = await openPage(browser, faults, { locale, bypassCSP: true })
    await checked.goto(`http://${agent.host}:8500/ui/`)
    await checked.evaluate(`sessionStorage.setItem('proconsul-token', '${management}')`)
    for (const view of Object.keys(views)) {
      await checked.goto(`http://${agent.host}:8500/ui/${view}`)
      await checked.getByRole('heading', { level: 1 }).waitFor()
      const fold = checked.locator('.fold')
      if ((await fold.count()) > 0) await fold.first().click()
      await checked.evaluate(axe)
      const { violations } = await checked.evaluate<{
        violations: { id: string; nodes: { html: string }[] }[]
      }>('axe.run()')
      expect(
        violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
        view,
      ).toEqual([])
    }
    await checked.close()
  },
)
