/** The form for tokens on plain HTTP, where pages have no clipboard. Browsers trust loopback addresses, so it uses a name. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { startBrowser } from './chromium.ts'
import { openFirefox, type Tab } from './firefox.ts'

const management = '11111111-2222-3333-4444-555555555555'
const agent = new AgentProcess(`${await claimNet()}.1`, 'solo', [
  '-dev',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${management}" } }`,
])

beforeAll(async () => {
  await agent.start()
  await eventually('the first token exists', () => agent.get(`/v1/acl/token/self?token=${management}`))
  for (let team = 1; team <= 500; team++)
    await agent.put(`/v1/acl/policy?token=${management}`, { Name: `team-${team}` })
})
afterAll(() => agent.kill())

async function openChromium(): Promise<Tab> {
  const browser = await startBrowser(`--host-resolver-rules=MAP * ${agent.host}`, '--no-proxy-server')
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ locale: 'en-US' })
  page.setDefaultTimeout(timeoutMs)
  return {
    goto: (url) => page.goto(url),
    evaluate: (expression) => page.evaluate(expression),
    click: (xpath) => page.locator(xpath).click(),
    paste: () => page.keyboard.press('ControlOrMeta+v'),
  }
}

async function expectTokenInFiveClicks(tab: Tab): Promise<void> {
  const until = (expression: string) => eventually(expression, () => tab.evaluate(expression))
  await tab.goto('http://proconsul.test:8500/robots.txt')
  await tab.evaluate(`sessionStorage.setItem('proconsul-token', '${management}')`)
  await tab.goto('http://proconsul.test:8500/ui/')
  await tab.evaluate(`window.faults = ''
    onerror = onunhandledrejection = (fault) => void (faults += fault.reason ?? fault); undefined`)
  expect(await tab.evaluate('typeof navigator.clipboard')).toBe('undefined')

  await tab.click('//a[.="Access"]')
  // The button moves until the summaries around it have loaded.
  await until(`document.querySelectorAll('.identity, .kinds .button').length === 6`)
  await tab.click('//a[.="New token"]')
  await tab.click('//li[@role="option"][bdi="team-437"]')
  await tab.click('//button[.="Create"]')
  await tab.click('//button[.="Copy secret"]')

  await tab.click('//input[@role="combobox"]')
  await tab.paste()
  const secret = String(await until('document.activeElement.value'))
  expect(await agent.get(`/v1/acl/token/self?token=${secret}`)).toMatchObject({
    Policies: [{ Name: 'team-437' }],
  })
  expect(await tab.evaluate('faults')).toBe('')
}

test('five clicks create a token with one of 500 policies, and copy its secret', async () => {
  await expectTokenInFiveClicks(await openChromium())
})

test('they also do in Firefox', { tags: 'full' }, async () => {
  await expectTokenInFiveClicks(await openFirefox(agent.host))
})
