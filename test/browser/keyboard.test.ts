/** A walk through the whole page with nothing but the keyboard. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { pageForEachTest } from './browser-page.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const settings = `acl { enabled = true, default_policy = "allow", tokens { initial_management = "${management}" } }`
const agent = new AgentProcess(`${net}.1`, 'solo', ['-dev', `-hcl=${settings}`])
let page: Page

async function startWithServices(): Promise<void> {
  await agent.start()
  await fill()
}

async function fill(): Promise<void> {
  await eventually('the node is in the catalog', async () => {
    return (await agent.get<object[]>('/v1/health/node/solo')).length > 0
  })
  for (const ID of ['cart-1', 'cart-2'])
    await agent.put('/v1/agent/service/register', {
      ID,
      Name: 'cart',
      Check: { CheckID: ID, TTL: '24h', Status: 'passing' },
    })
  const Check = { Node: 'host-7', CheckID: 'disk', Name: 'disk', Status: 'critical', Output: '99 % full' }
  await agent.put('/v1/catalog/register', { Node: 'host-7', Address: '10.0.0.7', Check })
  const routers = Array.from({ length: 300 }, (_, at) => ({
    Service: {
      Verb: 'set',
      Node: 'host-7',
      Service: { ID: `router-${at}`, Service: 'router', Port: at + 1 },
    },
  }))
  for (let at = 0; at < routers.length; at += 60) await agent.put('/v1/txn', routers.slice(at, at + 60))
  for (const Name of ['backup', 'cleanup'])
    await agent.put('/v1/session/create', { Name, Node: 'host-7', Checks: [] })
  const { ID } = JSON.parse(await agent.put('/v1/session/create', { Name: 'billing' })) as { ID: string }
  await agent.put(`/v1/kv/jobs/billing?acquire=${ID}`, 'busy')
}

pageForEachTest(
  { start: startWithServices, stop: () => agent.kill(), output: () => agent.output },
  (opened) => {
    page = opened
  },
)

/** The name of what has the focus, with `# ` before that of a view, and what keeps a reader from seeing it. */
const focusHere = `(() => {
  const element = document.activeElement
  // Behind the last element, the browser has the focus.
  if (element === document.body) return { name: '', fault: '' }
  const seen = element.matches('.hidden') ? element.parentElement : element
  const { outlineStyle, outlineWidth } = getComputedStyle(seen)
  const { left, top, right, bottom } = seen.getClientRects()[0]
  const found = document.elementFromPoint((left + right) / 2, (top + Math.min(bottom, innerHeight)) / 2)
  const text = element.getAttribute('aria-label') ?? element.labels?.[0]?.textContent ?? element.textContent
  const name = element.matches('h1') ? '# ' + text : text
  const fault =
    outlineStyle === 'none' || outlineWidth === '0px' ? 'no outline' : seen.contains(found) ? '' : 'hidden'
  return { name, fault }
})()`

async function focus(): Promise<string> {
  const { name, fault } = await page.evaluate<{ name: string; fault: string }>(focusHere)
  expect(fault, `focus on “${name}”`).toBe('')
  return name
}

/** The page draws what follows in its next frame, unless it loads again. */
async function press(...keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    await page.keyboard.press(key)
    await page.evaluate('new Promise(requestAnimationFrame)').catch(() => {})
  }
}

/** Moves on until the focus is on something with this name, and looks at each stop on the way. */
async function moveTo(name: string | RegExp, key = 'Tab'): Promise<void> {
  const passed = new Set<string>()
  const deadlineMs = performance.now() + timeoutMs
  // A long list takes a while on a slow machine, and what is wanted may still be loading.
  for (let stops = 0; stops < 300 || performance.now() < deadlineMs; stops++) {
    await page.keyboard.press(key)
    const found = await focus()
    if (typeof name === 'string' ? found === name : name.test(found)) return
    passed.add(found)
  }
  throw new Error(`${key} never leads to ${name}, but to ${[...passed].join(' | ')}`)
}

/** Live data and dialogs take a moment. */
const arrive = (name: string | RegExp) =>
  eventually(`the focus is on ${name}`, async () => {
    const { name: found } = await page.evaluate<{ name: string }>(focusHere)
    return typeof name === 'string' ? found === name : name.test(found)
  }).then(focus)

async function follow(name: string | RegExp, heading: string | RegExp, key = 'Tab'): Promise<void> {
  await moveTo(name, key)
  await press('Enter')
  await arrive(heading)
}

test('everything can be reached, seen and done with the keyboard alone', async () => {
  await page.goto(`http://${agent.host}:8500/ui/`)
  await page.getByRole('link', { name: 'host-7' }).first().waitFor()
  await follow('Skip to content', '# router is down')

  // A node and its sessions
  await follow('Nodes', /^# Nodes/, 'Shift+Tab')
  await follow(/^host-7/, '# host-7')
  await follow('Remove node', 'Cancel')
  await press('Escape')
  await arrive('Remove node')
  await moveTo('Round-trip times', 'Shift+Tab')
  await press('Enter')
  await page.getByText('No round-trip times').waitFor()
  await follow('End session', 'Cancel', 'Shift+Tab')
  await follow('End session', 'End session')
  await eventually('one session is left', async () => (await page.getByText('End session').count()) === 1)
  await arrive('End session')

  // A service with many instances
  await follow('Services', /^# Services/, 'Shift+Tab')
  await press('/')
  await page.keyboard.type('rout')
  await follow(/^router/, /^# router/)
  await moveTo(/^critical/)
  await press('Space')
  await moveTo('Details of router-1')
  await press('Enter')
  await moveTo('Copy address')
  await press('Enter')
  await arrive('Copied')
  await follow(/^Show more/, 'host-7', 'Shift+Tab')
  await moveTo('Details of router-100')

  // Maintenance, and a change elsewhere
  await follow('Services', /^# Services/, 'Shift+Tab')
  await follow(/^cart/, /^# cart/)
  await moveTo('Details of cart-2')
  await agent.put('/v1/agent/check/warn/cart-2')
  await page.locator('.rows > :first-child', { hasText: 'Warning for' }).waitFor()
  await press('Enter')
  await arrive('Details of cart-2')
  await follow('Start maintenance', 'Reason')
  await page.keyboard.type('new disk')
  await press('Enter')
  await arrive('End maintenance')
  await press('Enter', 'Enter')
  await arrive('Start maintenance')

  // A new key, its editor and its history
  await follow('Key/Value', '# Key/Value', 'Shift+Tab')
  await follow('New key', 'Name of the new key')
  await press('Escape')
  await arrive('New key')
  await press('Enter')
  await arrive('Name of the new key')
  await page.keyboard.type('shop/prices.json')
  await press('Enter')
  await arrive('Value of shop/prices.json')
  await page.keyboard.type('{"pear":1}')
  await follow('Create', 'Edit')
  await press('Enter')
  await arrive('Value of shop/prices.json')
  await press('Escape')
  await arrive('Edit')
  await press('Enter')
  await arrive('Value of shop/prices.json')
  await press('Control+a')
  await page.keyboard.type('{"pear":2}')
  await follow('Reformat', 'Reformat')
  await moveTo('Changes')
  await follow('Save', 'Edit', 'Shift+Tab')
  await follow('Restore', 'Restore')
  await page.getByRole('dialog').waitFor()
  await press('Enter')
  await arrive('Restore')
  await page.locator('.value', { hasText: '{"pear":1}' }).waitFor()
  await follow('Delete', 'Cancel', 'Shift+Tab')
  await press('Escape')
  await arrive('Delete')
  await press('Enter')
  await arrive('Cancel')
  await follow('Delete', '# shop')

  // A lock
  await page.goto(`http://${agent.host}:8500/ui/kv/jobs/billing`)
  await follow('End session', 'Cancel')
  await follow('End session', '# billing')

  // Access control, and the language
  await follow('Access', 'Secret ID', 'Shift+Tab')
  await page.keyboard.type(management)
  await press('Enter')
  await arrive('# Access')
  await follow('Policies', /^# Policies/)
  await follow('New policy', '# New policy')
  await moveTo('Name')
  await page.keyboard.type('shop')
  await press('Enter')
  await arrive('# shop')
  await follow('Delete', 'Cancel')
  await follow('Delete', /^# Policies \d/)
  await follow('中文', 'English', 'Shift+Tab')
})

test('keys are compared, copied, undone and searched with the keyboard alone', async () => {
  await eventually('changes are kept', async () => {
    await agent.put('/v1/kv/first', crypto.randomUUID())
    return (await agent.get<object[]>('/v1/kv-changes/')).length > 0
  })
  for (const key of ['test/a', 'test/b', 'prod/a']) await agent.put(`/v1/kv/${key}`, `from ${key}`)
  await page.addInitScript(`sessionStorage.setItem('proconsul-token', '${management}')`)
  await page.goto(`http://${agent.host}:8500/ui/kv/prod/`)
  await follow('Compare', '# prod')
  await moveTo('Source folder')
  await page.keyboard.type('test')
  await press('Enter')
  await moveTo('Copy to prod/b')
  await press('Space')
  await follow('Copy 1 to prod/', 'Cancel', 'Shift+Tab')
  await press('Escape')
  await arrive('Copy 1 to prod/')
  await press('Enter')
  await arrive('Cancel')
  await follow(/will be changed/, /will be changed/, 'Shift+Tab')
  await moveTo('Changes')
  await follow('Copy 1 key', '# prod')
  await follow('View change', '# prod')
  await follow('Undo this change', 'Cancel')
  await follow('Undo', 'Undo this change')
  await follow('Changes', '# prod', 'Shift+Tab')
  await moveTo(/^Changed a/)
  await follow('Search values', '# prod', 'Shift+Tab')
  await moveTo('Text to find')
  await page.keyboard.type('from prod')
  await press('Enter')
  await follow('a', '# a')
})
