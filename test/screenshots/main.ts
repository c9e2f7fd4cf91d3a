/** `npm run screenshots`: the web UI with the data of a company, to look at and for the manual. */
import { once } from 'node:events'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { startBrowser } from '../browser/chromium.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lookWords, take, type Shot } from './camera.ts'
import { ClockFile } from './clock-file.ts'
import { managementToken } from './day.ts'
import { addEnvironments, longNamespace } from './environments.ts'
import { incidents, misleadingIncidents, startCompany } from './incidents.ts'
import { largeGraph } from './large-graph.ts'
import { auditorId, brokenExport, leaderKey } from './large-records.ts'
import { Servers } from './servers.ts'

const graphPath = '/v1/internal/ui/graph'
/** Of another server, because the page takes those of its own agent from elsewhere. */
const conditions = [
  {
    Node: 'server-2',
    Code: 'disk-low',
    Message: 'only 412 MiB are free in /var/lib/proconsul; free some space, or enlarge the disk',
  },
  {
    Node: 'server-2',
    Code: 'notifications-failing',
    Message: 'the watch on-call could not deliver 3 messages to https://hooks.slack.com: status 403',
  },
]

const changes = 'kv/config/orders/?view=changes'
const comparison = 'kv/config/orders/?view=compare&from=staging/orders/'
const token = `access/tokens/${auditorId}`
const grant = '[role=option]:has-text("global-management")'

const views: Readonly<Record<string, Omit<Shot, 'file' | 'look'>>> = {
  overview: { path: '' },
  'lost-zone': { path: '', incident: 'zone', height: 800 },
  'failed-database': { path: '', incident: 'database', height: 800 },
  'wrong-intention': { path: '', incident: 'intention', height: 800 },
  'removed-database': { path: '', incident: 'removal', height: 800 },
  'failed-primary': { path: '', incident: 'primary', height: 800 },
  'bad-key': { path: '', incident: 'badKey', height: 800 },
  'long-names': { path: '', incident: 'longNames', height: 800 },
  'harmless-denial': { path: '', incident: 'denial', height: 800 },
  'folded-alerts': { path: 'alerts', incident: 'alerts', height: 800 },
  'unfolded-alerts': { path: 'alerts', incident: 'alerts', steps: ['.related-alerts summary'], height: 800 },
  condition: { path: '', answers: { '/v1/internal/conditions': () => conditions }, height: 600 },
  timeline: { path: 'timeline' },
  alerts: { path: 'alerts' },
  services: { path: 'services' },
  service: { path: 'services/checkout' },
  gone: { path: 'services/invoice-renderer' },
  nodes: { path: 'nodes' },
  node: { path: 'nodes/app-07' },
  graph: { path: 'graph' },
  'large-graph': { path: 'graph?show=all', answers: { [graphPath]: () => largeGraph(true) } },
  'open-group': { path: 'graph?show=all&group=payments', answers: { [graphPath]: () => largeGraph(true) } },
  'calm-graph': { path: 'graph', answers: { [graphPath]: () => largeGraph(false) } },
  intentions: { path: 'intentions' },
  rules: { path: 'intentions/rules?source=checkout&destination=payments' },
  'rules-draft': {
    path: 'intentions',
    steps: ['.intention .button', 'form input >> nth=-1', 'type=x', '.path a', '.intention .button'],
    height: 800,
  },
  'entry-draft': {
    path: 'entries',
    steps: ['.rows a', 'button.main', 'key=Enter', '.path a', '.rows a'],
    height: 800,
  },
  entries: { path: 'entries' },
  entry: { path: 'entries/service-splitter/checkout', steps: ['button.main'] },
  folder: { path: 'kv/config/' },
  key: { path: 'kv/config/orders/application.yaml' },
  changes: { path: changes },
  change: { path: changes, steps: ['.rows a'] },
  undo: { path: changes, steps: ['.rows a', 'button.main', 'dialog summary'], height: 800 },
  compare: { path: comparison, steps: ['summary'] },
  copy: { path: comparison, steps: ['.selection button', '.selection button:last-child'], height: 800 },
  'undo-lock': { path: 'kv/service/?view=changes', steps: ['.rows a', 'button.main'], height: 800 },
  'restore-lock': { path: `kv/${leaderKey}`, steps: ['.history .actions button:last-child'], height: 800 },
  'undo-part': {
    path: 'kv/tenants/?view=changes',
    steps: ['.rows a', 'button.main', 'dialog h2'],
    height: 800,
  },
  'delete-folder': { path: 'kv/tenants/', steps: ['.destructive'], height: 800 },
  import: { path: 'kv/config/orders/', steps: [`import=${brokenExport}`], height: 800 },
  'key-draft': {
    path: 'kv/config/orders/application.yaml',
    steps: ['button.main', 'type=#', '.path a:last-child', '.rows a:has-text("application")'],
    height: 800,
  },
  'value-search': {
    path: 'kv/config/?view=search',
    steps: ['.search', 'type=postgres-orders', 'key=Enter'],
    height: 800,
  },
  access: { path: 'access' },
  policy: { path: 'access/policies', steps: ['.rows a:has-text("global-management")'] },
  denials: { path: 'access/denials' },
  tokens: { path: 'access/tokens' },
  token: { path: token, steps: ['.attached summary'] },
  'new-token': { path: 'access/tokens/new', steps: [grant, '[role=combobox]', 'type=team 43'] },
  'token-draft': {
    path: token,
    steps: [grant, '.path a:last-child', '.rows a:has-text("audit")'],
    height: 800,
  },
  'token-rights': { path: token, steps: [grant, '.attached li + li button', 'button.main'], height: 800 },
  ...Object.fromEntries(
    [0, 1, 3, 64].flatMap((namespaces) => [
      [`namespaces-${namespaces}`, { path: 'namespaces', namespaces, height: 800 }],
      [`elsewhere-${namespaces}`, { path: '', namespaces, height: 800 }],
    ]),
  ),
  'namespace-overview': { path: '?ns=prod', namespaces: 3, height: 800 },
  'namespace-alerts': { path: 'alerts?ns=dev', namespaces: 3, height: 800 },
  'namespace-new': { path: 'namespaces', namespaces: 3, steps: ['button.main'], height: 800 },
  'namespace-delete': { path: 'namespaces', namespaces: 3, steps: ['.destructive'], height: 800 },
  ...Object.fromEntries(
    [1, 3, 64].map((namespaces) => [
      `side-by-side-${namespaces}`,
      {
        path: `kv/config/orders/?view=side-by-side&ns=${namespaces === 64 ? longNamespace : 'prod'}`,
        namespaces,
        steps: ['.option + .option'],
      },
    ]),
  ),
  'side-by-side': { path: 'kv/config/?view=side-by-side&ns=dev', namespaces: 3 },
  'namespace-edit': {
    path: 'kv/config/orders/database?ns=prod',
    namespaces: 3,
    steps: ['button.main'],
    height: 800,
  },
  'namespace-long': {
    path: `kv/config/orders/database?ns=${longNamespace}`,
    namespaces: 64,
    steps: ['.destructive'],
    height: 800,
  },
  'namespace-promote': {
    path: 'kv/config/?ns=prod&view=compare&from=config/&from-ns=dev',
    namespaces: 3,
    height: 800,
  },
  'namespace-no-rights': {
    path: '?ns=dev',
    namespaces: 3,
    isAnonymous: true,
    answers: { '/v1/internal/ui/namespaces': () => [] },
    height: 800,
  },
  'namespace-drain': {
    path: 'nodes/app-01?ns=dev',
    namespaces: 3,
    steps: ['.actions button + button'],
    height: 800,
  },
  'namespace-compare': {
    path: 'kv/?ns=beta&view=compare&from=/&from-ns=dev',
    namespaces: 3,
    answers: { '/v1/catalog/datacenters': () => ['dc1', 'eu-west'] },
    height: 800,
  },
  'namespace-policy': {
    path: 'access/policies/new?ns=dev',
    namespaces: 3,
    steps: ['.template button'],
    height: 800,
  },
  login: { path: 'access', isAnonymous: true },
  search: { path: '', steps: ['key=Control+k', 'type=orders-1'], height: 800 },
}

/** The files of docs/pictures/. */
const pictures: Readonly<Record<string, Omit<Shot, 'file' | 'look'>>> = {
  'web-ui': { path: '', height: 900 },
  incident: { path: '', incident: 'database', height: 680 },
  graph: { path: 'graph?show=trouble', height: 800 },
  'graph-groups': { path: 'graph?show=all', answers: { [graphPath]: () => largeGraph(true) }, height: 800 },
  'compare-folders': { path: comparison, steps: ['summary'], height: 760 },
  token: { path: token, steps: ['.attached summary', grant], height: 800 },
  timeline: { path: 'timeline?range=1', height: 872 },
}

const usage = `npm run screenshots -- [OPTIONS] [VIEW[@LOOK]]...

VIEW is a path such as /services/orders, or one of these, by default all:
  ${Object.keys(views).join(' ')}
LOOK is made of ${lookWords.join(', ')}, as in overview@dark-zh-phone.

  --looks=LOOK,...  for views without a look; "all" takes all eight (default: light)
  --step=STEP       first clicks this selector, presses key=KEY or types type=TEXT; repeatable
  --width=N         of the window
  --height=N        cuts the page off there
  --out=FOLDER      where the files go
  --docs            makes the pictures of the README and the manual instead, with three servers
  --serve           only starts and fills the agent, and keeps it until Ctrl-C
  --agent=HOST      uses an agent that --serve has started; changes in ui/ need no restart
  --net=127.X.Y     the subnet of the servers`

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    looks: { type: 'string', default: 'light' },
    step: { type: 'string', multiple: true },
    width: { type: 'string' },
    height: { type: 'string' },
    out: { type: 'string', default: join(tmpdir(), 'proconsul-screenshots') },
    docs: { type: 'boolean' },
    serve: { type: 'boolean' },
    agent: { type: 'string' },
    net: { type: 'string' },
    help: { type: 'boolean' },
  },
})

const allLooks = ['light', 'dark'].flatMap((theme) =>
  ['en-desktop', 'en-phone', 'zh-desktop', 'zh-phone'].map((rest) => `${theme}-${rest}`),
)

function shotsOf(argument: string): Shot[] {
  const [name = '', looks = options.looks] = argument.split('@')
  const view = name.startsWith('/') ? { path: name.slice(1) } : views[name]
  if (!view) throw new Error(`there is no view ${name}; --help lists them`)
  return (looks === 'all' ? allLooks : looks.split(',')).map((words) => {
    const look = words.split('-')
    if (!look.every((word) => lookWords.includes(word)))
      throw new Error(`there is no look ${words}; combine ${lookWords.join(', ')}`)
    return {
      ...view,
      ...(options.step && { steps: options.step }),
      ...(options.width && { width: Number(options.width) }),
      ...(options.height && { height: Number(options.height) }),
      look,
      file: join(options.out, `${name.replaceAll(/\W+/g, '-').replace(/^-/, '')}.${words}.png`),
    }
  })
}

function chosenShots(): Shot[] {
  if (!options.docs) return (positionals.length > 0 ? positionals : Object.keys(views)).flatMap(shotsOf)
  const folder = join(import.meta.dirname, '../../docs/pictures')
  return Object.entries(pictures).map(([name, view]) => ({
    ...view,
    look: [],
    file: join(folder, `${name}.png`),
  }))
}

async function takeAll(host: string, shots: readonly Shot[]): Promise<void> {
  const browser = await startBrowser()
  try {
    for (const shot of shots) await take(browser, host, shot)
  } finally {
    await browser.close()
  }
}

async function withServers(use: (host: string) => Promise<unknown>): Promise<void> {
  const net = options.net ?? (await claimNet())
  const servers = new Servers(net, options.docs ? 3 : 1)
  const interrupted = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
  try {
    await Promise.race([servers.start().then(() => use(`${net}.1`)), interrupted])
  } finally {
    await servers.stop()
  }
}

function serve(host: string): Promise<never> {
  console.log(`Ready: http://${host}:8500/ui/ with the token ${managementToken}, in process ${process.pid}`)
  return new Promise(() => {})
}

async function takeIncidents(shots: readonly Shot[]): Promise<void> {
  for (const [name, begin] of Object.entries({ ...incidents, ...misleadingIncidents })) {
    const own = shots.filter(({ incident }) => incident === name)
    if (own.length === 0) continue
    using folder = mkdtempDisposableSync(join(tmpdir(), 'proconsul-screenshots-'))
    const watch = '-hcl=watches = [{ type = "health_changes", name = "on-call", args = ["cat"] }]'
    const agent = new AgentProcess(`${await claimNet()}.1`, 'server-1', [
      '-dev',
      ...(name === 'alerts' ? [watch] : []),
    ])
    const clock = new ClockFile(folder.path)
    agent.environment = clock.environment
    clock.set(name in misleadingIncidents ? 10 : 0)
    try {
      await startCompany(agent)
      await begin(agent, () => clock.set(0))
      clock.set(0)
      await takeAll(agent.host, own)
    } finally {
      await agent.kill()
    }
  }
}

async function takeNamespaces(shots: readonly Shot[]): Promise<void> {
  for (const [count, own] of Map.groupBy(shots, ({ namespaces }) => namespaces)) {
    if (count === undefined) continue
    const agent = new AgentProcess(`${await claimNet()}.1`, 'server-1', [
      '-dev',
      `-hcl=acl { enabled = true, tokens { initial_management = "${managementToken}" } }`,
    ])
    try {
      await agent.start()
      await eventually('there is a leader', () => agent.get('/v1/status/leader'))
      await addEnvironments(agent, count)
      await takeAll(agent.host, own)
    } finally {
      await agent.kill()
    }
  }
}

async function takeChosen(): Promise<void> {
  const shots = chosenShots()
  const usual = shots.filter(({ incident, namespaces }) => !incident && namespaces === undefined)
  if (options.agent) await takeAll(options.agent, usual)
  else if (usual.length > 0) await withServers((host) => takeAll(host, usual))
  await takeIncidents(shots)
  await takeNamespaces(shots)
}

if (options.help) console.log(usage)
else await (options.serve ? withServers(serve) : takeChosen())
process.exit()
