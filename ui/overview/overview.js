import { causesOf, failingOnlyByNode, statusOf } from '../catalog/causes.js'
import { Consumers } from '../catalog/consumers.js'
import { residentsOf } from '../catalog/members.js'
import { statusWithProxies, withProxies } from '../catalog/proxies.js'
import { otherDatacenter, viewLink } from '../parts/addresses.js'
import { tally } from '../parts/counts.js'
import { h } from '../parts/dom.js'
import { SteadyRows } from '../parts/focus.js'
import { bar, inWords, mark } from '../parts/health.js'
import { list, say, sentence, verbatim, written } from '../parts/language.js'
import { Live, agent } from '../parts/live.js'
import { loginAddress, mayOmit } from '../parts/visibility.js'
import { conditionsOf } from './conditions.js'
import { Failures } from './last-day.js'
import { RecentChanges } from './recent-changes.js'
import { outlook, serverCards, serversOf } from './servers.js'
import { timeline } from './timeline.js'
import { troubles } from './troubles.js'

/**
 * @import { Cluster, Happening, LocalService, Self, ServerCondition, ServiceSummary } from '../answers.d.ts'
 * @import { Cause, Resident } from '../catalog/causes.js'
 * @import { Counts } from '../parts/counts.js'
 * @import { Child } from '../parts/dom.js'
 * @import { Page } from '../parts/live.js'
 * @import { Server } from './servers.js'
 *
 * @typedef {object} Catalog
 * @property {readonly Resident[]} nodes
 * @property {readonly ServiceSummary[]} services
 * @property {readonly Cause[]} causes
 */

/** @param {Page} page @param {Live<Cluster>} cluster */
export function overview(page, cluster) {
  /** @type {Live<Cluster>} */
  const leadersView = new Live('/v1/operator/raft/configuration?consistent', page)
  /** @type {Live<Self>} */
  const self = new Live('/v1/agent/self', page)
  /** @type {Live<Record<string, LocalService>>} */
  const local = new Live('/v1/agent/services', page, 5_000)
  const everyone = residentsOf(page)
  /** @type {Live<ServiceSummary[]>} */
  const summaries = new Live('/v1/internal/ui/services?health', page)
  /** @type {Live<Happening[]>} */
  const history = new Live('/v1/internal/raft/timeline', page, 2_000)
  /** @type {Live<ServerCondition[]>} */
  const ofServers = new Live('/v1/internal/conditions', page, 2_000)
  const changes = new RecentChanges(page)
  const failures = new Failures(page)
  const missing = new Consumers(page, 'missing-services', 60_000)
  const steady = new SteadyRows(page.redraw)
  return {
    title: say('overview'),
    draw() {
      const warnings = warningsOf(self.value, Object.values(local.value ?? {}), ofServers.value ?? [])
      if (summaries.isDenied) return nothingToSee()
      const isCurrent =
        !agent.lostAt &&
        [cluster, summaries, ...everyone.sources].every(({ refusal, isDenied }) => refusal === '' || isDenied)
      // They may tell why the rest is missing.
      if (!(cluster.known || cluster.isDenied) || !everyone.known || !summaries.known)
        return isCurrent ? [warnings, h('p.empty', say('loading'))] : [unknownState(), warnings]
      const nodes = everyone.value
      if (nodes.length === 0 && mayOmit(...everyone.sources)) return nothingToSee()
      const services = summaries.value ?? []
      const causes = causesOf(nodes, services, everyone.failing)
      const servers = serversOf(cluster.value, leadersView.value, nodes)
      const term = otherDatacenter() === '' && self.value?.Stats.raft?.['term']
      const troubled = new Set(ofServers.value?.map(({ Node }) => Node)).size
      const isPartial = mayOmit(summaries, ...everyone.sources)
      const calm = !isCurrent ? 'noTroubleKnown' : isPartial ? 'noTroubleVisible' : 'noTrouble'
      return [
        isCurrent ? headline(servers, causes, { troubled, isPartial }) : unknownState(),
        warnings,
        tiles({ nodes, services, causes }),
        h(
          'div.columns',
          h(
            'section',
            h('h2', say('needsAttention')),
            troubles(steady.of(causes), services, failures.of) ?? h('p.empty', say(calm)),
            failures.draw(),
          ),
          changes.draw(() => conditionsOf(servers, nodes, causes)),
        ),
        missing.drawMissing(),
        servers.length > 0 && [
          h('h2', say('servers'), ' ', h('small', term && say('term', { term }))),
          serverCards(servers),
        ],
        history.value && timeline(history.value, cluster.value?.Servers ?? []),
      ]
    },
  }
}

/**
 * Of the agent that shows the page, and of the servers.
 *
 * @param {Self | undefined} self
 * @param {readonly LocalService[]} services
 * @param {readonly ServerCondition[]} ofServers
 */
function warningsOf(self, services, ofServers) {
  const node = self?.Config.NodeName
  const { tls, conditions = {} } = self?.Stats ?? {}
  const messages = [
    ...[tls?.['warning'], ...Object.values(conditions)].map((Message) => ({ Node: node, Message })),
    ...ofServers.filter(({ Node }) => Node !== node || otherDatacenter() !== ''),
  ]
  const warnings = [
    ...messages.map(
      ({ Node: name, Message }) => Message && sentence('isNow', { name, state: verbatim(Message) }),
    ),
    ...services.map(
      ({ ID, SyncError: reason }) => reason && sentence('cannotUpdate', { node, service: ID, reason }),
    ),
  ]
  return warnings.map((warning) => warning && h('p.notice.warning', { role: 'alert' }, warning))
}

const unknownState = () =>
  h('header.headline', h('h1', { tabindex: -1 }, mark('warning'), h('span', say('stateUnknown'))))

const nothingToSee = () => [
  h('h1', { tabindex: -1 }, say('cannotSeeCluster')),
  h('p.empty', sentence('logInToSee', { link: h('a', { href: loginAddress() }, say('logIn')) })),
]

/**
 * @param {readonly Server[]} servers
 * @param {readonly Cause[]} causes
 * @param {{ troubled: number, isPartial: boolean }} about servers with a condition, and whether records may be hidden
 */
function headline(servers, causes, { troubled, isPartial }) {
  const { bad, hope } = outlook(servers)
  const status = bad ? 'critical' : (causes[0]?.status ?? (troubled > 0 ? 'warning' : 'passing'))
  const title =
    bad || (troubled > 0 ? say('serversInTrouble', { count: troubled }) : inNeed(causes, isPartial))
  return h('header.headline', h('h1', { tabindex: -1 }, mark(status), h('span', title)), h('p', hope))
}

/** Names what needs attention if it is only one thing. @param {readonly Cause[]} causes @param {boolean} isPartial */
function inNeed(causes, isPartial) {
  const [first, ...others] = causes
  if (!first) return say(isPartial ? 'visibleIsWell' : 'allIsWell')
  if (others.length === 0) return sentence('needAttention', { what: first.name, count: 1 })
  const nodes = causes.filter(({ kind }) => kind === 'node').length
  const services = causes.length - nodes
  const [one, other] = [say('countNodes', { count: nodes }), say('countServices', { count: services })]
  const what = nodes === 0 ? other : services === 0 ? one : say('both', { one, other })
  return say('needAttention', { what, count: causes.length })
}

/** @param {Catalog} catalog */
function tiles({ nodes, services, causes }) {
  const ofNodes = tally(nodes, statusOf)
  const listed = withProxies(services)
  const ofServices = tally(listed, statusWithProxies)
  const instances = listed.reduce((sum, { InstanceCount }) => sum + InstanceCount, 0)
  const count = failingOnlyByNode(listed, causes)
  return h(
    'div.tiles',
    tile({ name: say('nodes'), href: viewLink('nodes'), counts: ofNodes }, inWords(ofNodes)),
    tile(
      { name: say('services'), href: viewLink('services'), counts: ofServices },
      list([
        inWords(ofServices),
        count > 0 && say('onlyByNode', { count }),
        say('instancesInAll', { count: instances }),
      ]),
    ),
  )
}

/** @param {{ name: string, href: string, counts: Counts }} about @param {Child} caption */
function tile({ name, href, counts }, caption) {
  const total = counts.passing + counts.warning + counts.critical
  return h('a.tile', { href }, h('span', name), h('strong', written(total)), bar(counts), h('small', caption))
}
