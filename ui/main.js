/** The frame around the views: navigation, and the state of the cluster. */
import {
  inDatacenter,
  otherDatacenter,
  root,
  viewLink,
  withParameter,
  withParameters,
} from './parts/addresses.js'
import { fromConsul } from './parts/consul-urls.js'
import { draw, h } from './parts/dom.js'
import { failedView } from './parts/failed-view.js'
import { placeOf, resumeFocus } from './parts/focus.js'
import { language, languages, say, sentence, timeOf, useLanguage, verbatim } from './parts/language.js'
import { Live, agent } from './parts/live.js'
import { nodeList } from './catalog/nodes.js'
import { overview } from './overview/overview.js'
import { followReader, hasLoginEnded, person } from './parts/reader.js'
import { hasAccessControl, meetSelf, self } from './parts/self.js'
import { secret } from './parts/session.js'
import { loginAddress, loginLink } from './parts/visibility.js'
import { Search } from './search/search.js'
import { serviceList } from './catalog/services.js'

/**
 * @import { Cluster } from './answers.d.ts'
 * @import { Child } from './parts/dom.js'
 * @import { Page } from './parts/live.js'
 * @typedef {{ title: string, draw: () => readonly Child[] }} View
 */

const tabs = [
  { section: '', name: say('overview') },
  { section: 'timeline', name: say('timeline') },
  { section: 'services', name: say('services') },
  { section: 'nodes', name: say('nodes') },
  { section: 'graph', name: say('graph') },
  { section: 'intentions', name: say('mesh') },
  { section: 'kv', name: say('keys') },
]

const accessTab = { section: 'access', name: say('access') }

/** The agent's own datacenter comes first. @type {Live<string[]>} */
const datacenters = new Live(
  '/v1/catalog/datacenters',
  pageUntil(new AbortController().signal, settleDatacenter),
  10_000,
)
/** The cluster state of the datacenter being shown. @type {Live<Cluster>} */
let cluster
let clusterAt = 'nowhere'
let leavingCluster = new AbortController()
let leaving = new AbortController()
let drawing = 0
/** Increases with every view that opens. */
let opened = 0
/** The URL of the open view. */
let address = ''
/** The URL before the current view opened; empty if it does not matter. */
let cameFrom = /** @type {string | undefined} */ (undefined)
/** @type {Page} */
let page
/** @type {View} */
let view
let section = ''
/** The section whose tab was last scrolled into view. @type {string | undefined} */
let tabShown
/** The dialog of the search, while it is open. @type {Search | undefined} */
let search

/** Draws the banner for an expired login. Loaded on demand. @type {(() => Child) | undefined} */
let renewal

/** @param {AbortSignal} signal @returns {Page} */
function pageUntil(signal, changed = redraw) {
  return { signal, redraw: changed, go, questions: [] }
}

/** The path of the view, still encoded. Undefined if it is not valid UTF-8. */
function pathHere() {
  const path = location.pathname.slice(root.length)
  try {
    decodeURIComponent(path)
    return path
  } catch {
    return undefined
  }
}

/** @returns {View} */
function viewHere() {
  const [first = '', ...rest] = pathHere()?.split('/') ?? ['unreadable']
  const item = decodeURIComponent(rest[0] ?? '')
  const key = decodeURIComponent(rest.join('/'))
  section = first
  switch (first) {
    case '':
      return overview(page, cluster)
    case 'timeline':
      return later(async (there) => (await import('./history/cluster-timeline.js')).clusterTimeline(there))
    case 'services':
      if (item === '') return serviceList(page)
      return later(async (there) => (await import('./catalog/service.js')).serviceDetail(there, item))
    case 'nodes':
      if (item === '') return nodeList(page, cluster)
      return later(async (there) => (await import('./catalog/node.js')).nodeDetail(there, item))
    case 'graph':
      return later(async (there) => (await import('./graph/cluster-graph.js')).clusterGraph(there))
    case 'intentions':
    case 'entries':
      section = 'intentions'
      return later(async (there) => (await import('./mesh/views.js')).meshView(there, first, rest))
    case 'kv':
      return later(async (there) =>
        key === '' || key.endsWith('/')
          ? (await import('./keys/folder.js')).kvFolder(there, key)
          : (await import('./keys/key.js')).kvKey(there, key),
      )
    case 'access':
      return later(async (there) => (await import('./access/views.js')).accessView(there, rest))
    case 'oidc':
      return later(async (there) => (await import('./access/callback.js')).callbackView(there))
    default:
      return {
        title: say('pageNotFound'),
        draw: () => [
          h('h1', { tabindex: -1 }, say('pageNotFound')),
          h('a', { href: viewLink() }, say('overview')),
        ],
      }
  }
}

/** A view whose modules are loaded when it is first opened. @param {(page: Page) => Promise<View>} load @returns {View} */
function later(load) {
  const there = page
  void load(there)
    .catch((error) => failedView(error, redraw))
    .then((loaded) => !there.signal.aborted && show(loaded))
  return { title: '', draw: () => [] }
}

/** Draws immediately, so that the field receives the first keystroke. */
function openSearch() {
  search ??= new Search(page, () => {
    search = undefined
    redraw()
  })
  drawNow()
}

/** @param {View} opened */
function show(opened) {
  view = opened
  document.title = view.title === '' ? 'Proconsul' : `${view.title} · Proconsul`
  redraw()
}

/** Opens the view for the current URL. */
function open() {
  const path = pathHere()
  const known = path !== undefined && fromConsul(path, new URLSearchParams(location.search))
  if (known) history.replaceState(null, '', withParameters(`${root}${known.path}`, known.parameters))
  address = location.pathname + location.search
  opened++
  search = undefined
  leaving.abort()
  leaving = new AbortController()
  followCluster()
  page = pageUntil(leaving.signal)
  show(viewHere())
}

/** Polls often enough to show an election. */
function followCluster() {
  if (clusterAt === otherDatacenter()) return
  clusterAt = otherDatacenter()
  leavingCluster.abort()
  leavingCluster = new AbortController()
  cluster = new Live('/v1/operator/raft/configuration', pageUntil(leavingCluster.signal), 500)
}

/** A shared link may name the agent's own datacenter, which our URLs omit. */
function settleDatacenter() {
  if (otherDatacenter() === '' || otherDatacenter() !== datacenters.value?.[0]) return redraw()
  history.replaceState(null, '', withParameter('dc'))
  open()
}

/** @param {string} path */
function go(path) {
  history.pushState(null, '', path)
  cameFrom = ''
  open()
  scrollTo(0, 0)
}

/** Immediate, because the browser then restores the scroll position. */
function goBack() {
  cameFrom = address
  open()
  drawNow()
}

/** Combines all changes until the next frame. */
function redraw() {
  drawing ||= requestAnimationFrame(drawNow)
}

function drawNow() {
  drawing = 0
  const focused = document.activeElement
  const returnFocus = placeOf(focused)
  draw(document.body, [
    frame(),
    banner() || endedLogin(),
    h('main', { id: 'main', key: opened }, absentDatacenter() ?? [denial(), view.draw()]),
    foot(),
    search?.draw(),
  ])
  if (tabShown !== section) showTab()
  // An element that is removed, or moves within a list, loses the focus.
  if (focused !== document.activeElement) returnFocus()
  // The next view may still be loading. Its heading gets the focus.
  if (focused !== document.body && document.activeElement === document.body) cameFrom ??= ''
  if (cameFrom !== undefined) focusArrival(cameFrom)
  // Until a view has loaded, the page has a heading for a moment at most.
  if (view.title !== '') resumeFocus()
}

/** On a phone, the tabs are one line that scrolls. */
function showTab() {
  const tab = document.querySelector('.frame [aria-current]')
  if (!(tab instanceof HTMLElement) || !tab.parentElement) return
  tabShown = section
  tab.parentElement.scrollLeft = tab.offsetLeft - (tab.parentElement.clientWidth - tab.offsetWidth) / 2
}

/**
 * Going back focuses the row that was opened. Otherwise the heading gets the focus, so that screen readers announce the
 * new view.
 *
 * @param {string} from
 */
function focusArrival(from) {
  /** @type {HTMLElement | null} */
  const target = document.querySelector(`.rows [href="${CSS.escape(from)}"]`) ?? document.querySelector('h1')
  if (!target) return
  cameFrom = undefined
  // The browser cannot restore the scroll position of a view that was still loading.
  target.focus({ preventScroll: target.matches('h1') })
}

/** Without this notice, the view would stay empty. */
function absentDatacenter() {
  const name = otherDatacenter()
  const known = datacenters.value
  if (!known || name === '' || known.includes(name)) return undefined
  return [
    h('h1', { tabindex: -1 }, sentence('noDatacenter', { name })),
    h(
      'ul.rows',
      known.map((each, place) =>
        h(
          'li',
          { key: each },
          h('a.row.plain', { href: inDatacenter(root, place === 0 ? '' : each) }, verbatim(each)),
        ),
      ),
    ),
  ]
}

function frame() {
  return h(
    'header.frame',
    h('a.skip', { href: '#main', onclick: skip }, say('skipToContent')),
    h(
      'a.brand',
      { href: viewLink() },
      h('img', { src: '/ui/icon.svg', alt: '', width: 24, height: 24 }),
      'Proconsul',
    ),
    datacenterChoice(),
    h(
      'nav',
      { 'aria-label': say('views') },
      [...tabs, ...(hasAccessControl() ? [accessTab] : [])].map((tab) =>
        h('a', { href: viewLink(tab.section), 'aria-current': tab.section === section && 'page' }, tab.name),
      ),
    ),
    searchButton(),
    leadership(),
    personLink(),
    languageChoice(),
  )
}

function searchButton() {
  return h(
    'button.find',
    { title: say('searchAll'), 'aria-keyshortcuts': 'Control+K Meta+K', onclick: openSearch },
    h('span', say('search')),
    h(
      'kbd',
      { translate: 'no', 'aria-hidden': 'true' },
      navigator.userAgent.includes('Mac') ? '⌘K' : 'Ctrl K',
    ),
  )
}

/** Names every other language in that language. */
function languageChoice() {
  return Object.entries(languages)
    .filter(([tag]) => tag !== language)
    .map(([tag, title]) =>
      h('button.language', { key: tag, lang: tag, translate: 'no', onclick: () => useLanguage(tag) }, title),
    )
}

/** Follows the link without changing the URL. @param {Event} event */
function skip(event) {
  event.preventDefault()
  document.querySelector('h1')?.focus()
}

/** Shown only if there are several datacenters. */
function datacenterChoice() {
  const [own = '', ...others] = datacenters.value ?? []
  const shown = otherDatacenter() || own
  if (others.length === 0 && shown === own) return undefined
  const names = [...new Set([own, ...others, shown])]
  return h(
    'select',
    {
      key: `datacenter ${shown}`,
      'aria-label': say('datacenter'),
      translate: 'no',
      onchange: (/** @type {{ target: HTMLSelectElement }} */ { target: { value } }) =>
        go(withParameter('dc', value === own ? '' : value)),
    },
    names.map((each) => h('option', { key: each, value: each, selected: each === shown }, each)),
  )
}

function foot() {
  const release = self()?.Config.Revision.replace('proconsul-', '')
  return h('footer', release && h('small', `Proconsul ${release}`))
}

function leadership() {
  // The user's name links to the same view as the link below, and needs its space.
  if (cluster.isDenied && person()) return undefined
  if (cluster.isDenied)
    return h(
      'a.leadership',
      { href: loginAddress() },
      say(secret() === '' ? 'logInToSeeMore' : 'limitedView'),
    )
  const bad = trouble()?.short
  const first = leader()?.Node
  return h(
    'span.leadership',
    { class: bad ? 'critical' : first ? 'passing' : '', role: 'status' },
    h('i.pulse'),
    h('span', bad ?? (first ? sentence('leads', { name: first }) : say('connecting'))),
  )
}

function personLink() {
  const name = person()
  return name && h('a.person', { href: viewLink('access'), title: name }, verbatim(name))
}

function endedLogin() {
  if (!hasLoginEnded() || section === 'oidc' || location.pathname === `${root}access`) return undefined
  if (renewal) return renewal()
  renewal = () => undefined
  void import('./access/renewal.js')
    .then(
      ({ renewalBanner }) => (renewal = renewalBanner(redraw)),
      () => (renewal = () => h('p.notice.banner', loginLink())),
    )
    .finally(redraw)
  return undefined
}

function banner() {
  const about = trouble()?.about
  return about && h('p.notice.banner', { role: 'alert' }, about)
}

/** The overview omits what the user may not see; other views report it. */
function denial() {
  const denied = section !== '' && !hasLoginEnded() && page.questions.find(({ isDenied }) => isDenied)
  return denied && h('p.notice', { role: 'alert' }, verbatim(denied.refusal), ' ', loginLink())
}

function leader() {
  return cluster.value?.Servers.find(({ Leader }) => Leader)
}

/**
 * Why the data may be old or read-only; undefined if all is well. `short` is shown in place of the leader.
 *
 * @returns {{ short?: string, about: Child } | undefined}
 */
function trouble() {
  if (absentDatacenter()) return undefined
  const here = location.host
  if (agent.lostAt) {
    return {
      short: say('disconnected'),
      about:
        agent.foreignStatus > 0
          ? sentence('apiNotPassed', { path: `${here}/v1/`, status: String(agent.foreignStatus) })
          : sentence('disconnectedSince', { agent: here, time: [timeOf(agent.lostAt)] }),
    }
  }
  if (cluster.isDenied) return undefined
  if (cluster.refusal !== '') {
    return {
      short: say('noServer'),
      about: sentence('agentReports', { agent: here, reason: cluster.refusal }),
    }
  }
  if (!cluster.known) return undefined
  if (!leader()) return { short: say('noLeader'), about: say('writesFail') }
  const refused = page.questions.find(({ refusal, isDenied }) => refusal !== '' && !isDenied)
  return refused && { about: sentence('partMissing', { agent: here, reason: refused.refusal }) }
}

agent.changed = redraw
addEventListener('popstate', goBack)
addEventListener('click', (event) => {
  const link = event.target instanceof Element ? event.target.closest('a') : null
  const plain = event.button === 0 && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)
  if (!link?.pathname.startsWith(root) || link.hash !== '' || link.origin !== location.origin || !plain)
    return
  event.preventDefault()
  go(link.pathname + link.search)
})
addEventListener('keydown', (event) => {
  const typing = event.target instanceof HTMLInputElement || event.target instanceof HTMLTextAreaElement
  const isGlobal = event.key === 'k' && (event.ctrlKey || event.metaKey)
  if (!isGlobal && (event.key !== '/' || typing)) return
  event.preventDefault()
  if (document.querySelector('dialog')) return
  const field = /** @type {HTMLElement | null} */ (document.querySelector('.search'))
  if (field && !isGlobal) field.focus()
  else openSearch()
})
// Displayed durations grow even when no data changes.
setInterval(redraw, 10_000)
open()
meetSelf(redraw)
followReader(redraw)
