/**
 * Measures how soon the web UI shows a change of a registry with 1,500 services and 6,000 instances, and how long the
 * page and the server work for it; also how soon the first services appear, and how long typing takes. Needs Chromium on PATH.
 *
 *     node bench/page.ts [--changes=10]
 *
 * `PROCONSUL=PATH` measures another release, with its own page.
 */
import { spawn } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Page } from 'playwright-core'
import { ApiClient } from '../src/api/client/client.ts'
import { openPage, startBrowser } from '../test/browser/browser-page.ts'
import { eventually } from '../test/support/eventually.ts'
import { option } from './option.ts'
import { processorTime } from './processor-time.ts'
import { ours } from './products.ts'

const changes = option('changes', 10)
const services = 1_500
const instances = 6_000
const nodes = 300
/** Longer than any pause of the page after earlier changes. */
const quietMs = 1_000

const host = '127.0.49.1'
const api = new ApiClient({ address: `http://${host}:8500` })

async function put(path: string, body: object | string): Promise<void> {
  const reply = await api.request('PUT', path, { body: JSON.stringify(body) })
  if (reply.status !== 200) throw new Error(`${path}: ${reply.body.toString()}`)
}

/** Of one instance, or of a node. */
function setCheck(number: number, Output = '', isOfNode = false): Promise<void> {
  const ID = `instance-${number}`
  const node = number % nodes
  return put('/v1/catalog/register', {
    Node: `node-${node}`,
    Address: `10.0.${node >> 8}.${node & 255}`,
    ...(!isOfNode && {
      Service: { ID, Service: `service-${number % services}`, Port: 8_000, Tags: ['v1', 'production'] },
    }),
    Check: {
      CheckID: isOfNode ? 'disk' : ID,
      Name: 'alive',
      Status: Output === '' ? 'passing' : 'critical',
      Output,
      ...(!isOfNode && { ServiceID: ID }),
    },
  })
}

async function fill(): Promise<void> {
  let next = 0
  const write = async (): Promise<void> => {
    while (next < instances) await setCheck(next++)
  }
  await Promise.all(Array.from({ length: 16 }, write))
  for (let number = 0; number < 100; number++) await put(`/v1/kv/shop/key-${number}`, 'x')
}

/** For each view a change, after which the view shows the given text. */
const views: Readonly<Record<string, (text: string, round: number) => Promise<void>>> = {
  '': (text, round) => setCheck(round % 10, text),
  services: (text) =>
    put('/v1/catalog/register', { Node: 'node-0', Address: '10.0.0.0', Service: { Service: text } }),
  'services/service-7': (text) => setCheck(7, text),
  nodes: (text, round) => setCheck(round % 10, text, true),
  'nodes/node-7': (text) => setCheck(7, text, true),
  'kv/shop/': (text) => put(`/v1/kv/shop/${text}`, 'x'),
  'kv/shop/key-7': (text) => put('/v1/kv/shop/key-7', text),
}

/** Resolves with the time at the frame after the one that contains the text. */
const shown = (text: string): string => `new Promise((resolve) => {
  const observer = new MutationObserver(() => {
    if (!document.body.textContent.includes('${text}')) return
    observer.disconnect()
    requestAnimationFrame(() => resolve(performance.timeOrigin + performance.now()))
  })
  observer.observe(document.body, { subtree: true, childList: true, characterData: true })
})`

const median = (values: readonly number[]): string =>
  (values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN).toFixed(0)

/** Turns one check critical and back, ten times a second, until the signal. */
async function disturb({ signal }: AbortController): Promise<void> {
  for (let number = 0; !signal.aborted; number++) {
    await setCheck(1_000, number % 2 === 0 ? 'down' : '')
    await sleep(100)
  }
}

/** Milliseconds from the response to the change until the view shows it. */
async function delay(page: Page, view: string, round: number): Promise<number> {
  const text = `change-${round}-${Date.now()}`
  // The observer must be in place before the change, or it would wait forever.
  await page.evaluate(`void (window.drawn = ${shown(text)})`)
  await views[view]?.(text, round)
  const answeredMs = performance.timeOrigin + performance.now()
  return (await page.evaluate<number>('drawn')) - answeredMs
}

const inWords = (delays: readonly number[]): string =>
  `${median(delays)} ms, at most ${Math.max(...delays).toFixed(0)} ms`

/** The result tells for how many milliseconds the page has used the processor. */
async function workOf(page: Page): Promise<() => Promise<number>> {
  const devtools = await page.context().newCDPSession(page)
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' })
  return async () => {
    const { metrics } = await devtools.send('Performance.getMetrics')
    return 1_000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? NaN)
  }
}

/** Records the time from each key until the frame after the one that shows its result. */
const timeKeys = `window.lags = []
addEventListener('keydown', ({ timeStamp }) =>
  requestAnimationFrame(() => requestAnimationFrame(() => lags.push(performance.now() - timeStamp))))`

/** Opens the list of services with an empty cache, and searches it. */
async function measureArrival(page: Page): Promise<void> {
  const worked = await workOf(page)
  const beganMs = performance.now()
  await page.goto(`http://${host}:8500/ui/services`)
  await page.locator('.rows li').first().waitFor()
  const [tookMs, workMs] = [performance.now() - beganMs, await worked()]
  console.log(
    `First services after ${tookMs.toFixed(0)} ms, with ${workMs.toFixed(0)} ms of work in the page`,
  )
  await page.evaluate(timeKeys)
  await page.locator('.search').pressSequentially('production service-1234', { delay: 120 })
  console.log(`From a typed letter to its result: ${inWords(await page.evaluate<number[]>('lags'))}\n`)
}

async function measure(page: Page, view: string, pid: number): Promise<void> {
  const worked = await workOf(page)
  await page.goto(`http://${host}:8500/ui/${view}`)
  await page.getByRole('heading', { level: 1 }).waitFor()
  const [delays, ofPage, ofServer, busy]: [number[], number[], number[], number[]] = [[], [], [], []]
  for (let round = 0; round < changes; round++) {
    await sleep(quietMs)
    const [pageMs, serverMs] = [await worked(), 1_000 * processorTime(pid)]
    delays.push(await delay(page, view, round))
    ofPage.push((await worked()) - pageMs)
    ofServer.push(1_000 * processorTime(pid) - serverMs)
  }
  const ending = new AbortController()
  const disturbance = disturb(ending)
  for (let round = 0; round < changes; round++) {
    await sleep(Math.random() * quietMs)
    busy.push(await delay(page, view, round))
  }
  ending.abort()
  await disturbance
  const cells = [inWords(delays), inWords(busy), `${median(ofPage)} ms`, `${median(ofServer)} ms`]
  console.log(`| ${[`/ui/${view}`, ...cells].join(' | ')} |`)
}

const agent = spawn(ours, ['agent', '-dev', `-bind=${host}`, `-client=${host}`], { stdio: 'ignore' })
const browser = await startBrowser()
try {
  await eventually('the agent leads', () => put('/v1/kv/ready', '').then(() => true))
  await fill()
  const first = await openPage(browser, [])
  await measureArrival(first)
  await first.close()
  console.log(`| View | At rest | With other changes | Page | Server |\n|${' --- |'.repeat(5)}`)
  for (const view of Object.keys(views)) {
    const page = await openPage(browser, [])
    await measure(page, view, agent.pid ?? 0)
    await page.close()
  }
} finally {
  await browser.close()
  agent.kill()
}
