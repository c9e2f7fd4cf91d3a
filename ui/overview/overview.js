import { stateOfNode } from '../catalog/causes.js'
import { isOnAny, outdatedNodes } from '../catalog/condition-groups.js'
import { Consumers } from '../catalog/consumers.js'
import { residentsOf } from '../catalog/members.js'
import { ServiceHealth } from '../catalog/service-health.js'
import { Silences } from '../catalog/silences.js'
import { Timelines } from '../history/timelines.js'
import { Actions } from '../parts/actions.js'
import { otherDatacenter, viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { SteadyRows } from '../parts/focus.js'
import { bar } from '../parts/health.js'
import { say, sentence, written } from '../parts/language.js'
import { Live, agent } from '../parts/live.js'
import { stateMark, stateWord } from '../parts/states.js'
import { loginAddress, mayOmit } from '../parts/visibility.js'
import { countStates, isInDoubt, states } from '../parts/vocabulary.ts'
import { conditionsOf } from './conditions.js'
import { headline } from './headline.js'
import { Failures } from './last-day.js'
import { RecentChanges } from './recent-changes.js'
import { serverCards } from './servers.js'
import { timeline } from './timeline.js'
import { troubles } from './troubles.js'
import { verdictOf } from './verdict.js'
import { Warnings } from './warnings.js'
import { Watches } from './watches.js'

/**
 * @import { Cluster, Happening, Self } from '../answers.d.ts'
 * @import { Listed } from '../catalog/listed.js'
 * @import { Page } from '../parts/live.js'
 * @import { State } from '../parts/vocabulary.ts'
 * @import { Server } from './verdict.js'
 * @typedef {Pick<Listed, 'state' | 'Nodes'>} Counted a service or a node
 */

const notAlwaysWell = 'Strip matches "[cws]" or Status != passing'

/** @param {Page} page @param {Live<Cluster>} cluster */
export function overview(page, cluster) {
  /** @type {Live<Cluster>} */
  const leadersView = new Live('/v1/operator/raft/configuration?consistent', page)
  const conditions = new Warnings(page)
  const everyone = residentsOf(page, true)
  const health = new ServiceHealth(page)
  const ofNodes = new Timelines(page, { of: 'nodes', filter: notAlwaysWell }, 2_000)
  /** @type {Live<Happening[]>} */
  const history = new Live('/v1/internal/raft/timeline', page, 2_000)
  const changes = new RecentChanges(page)
  const failures = new Failures(page.redraw)
  const actions = new Actions(page.redraw)
  const silences = new Silences(page)
  const watches = new Watches(page, actions)
  const missing = new Consumers(page, 'missing-services', 60_000)
  const steady = new SteadyRows(page.redraw)
  return {
    title: say('overview'),
    draw() {
      const { own, reported } = conditions
      const warnings = conditions.draw()
      if (health.summaries.isDenied) return nothingToSee()
      const sources = [cluster, ...health.sources, ...everyone.sources]
      const isCurrent = !agent.lostAt && !sources.some(hasFailed)
      // The warnings may explain why the rest is missing.
      if (!(cluster.known || cluster.isDenied) || !everyone.known || !health.known)
        return isCurrent ? [warnings, h('p.empty', say('loading'))] : [unknownState(), warnings]
      const nodes = everyone.value
      if (nodes.length === 0 && mayOmit(...everyone.sources)) return nothingToSee()
      const services = health.listed(everyone.failing)
      const isPartial = mayOmit(health.summaries, ...everyone.sources)
      const verdict = verdictOf({
        cluster: cluster.value,
        leadersView: leadersView.value,
        nodes,
        services,
        failing: everyone.failing,
        timelineOf: ofNodes.on,
        conditions: conditions.ofDatacenter,
        isOutdated: !isCurrent,
        gap: gapOf([...sources, leadersView, reported, ofNodes.source]),
        isPartial: isPartial || reported.isDenied || reported.isFiltered,
      })
      const { servers, causes } = verdict
      const calm = !isCurrent ? 'noTroubleKnown' : isPartial ? 'noTroubleVisible' : 'noTrouble'
      const attention = troubles(steady.of(causes), silences, actions) ?? h('p.empty', say(calm))
      const recent = changes.draw(() => conditionsOf(servers, nodes, causes))
      return [
        headline(verdict),
        warnings,
        actions.draw(),
        tiles(
          services,
          nodes.map((node) => ({ state: stateOfNode(node, ofNodes.on(node.name)), Nodes: [node.name] })),
          outdatedNodes(conditions.ofDatacenter),
        ),
        h(
          'div.columns',
          h('section', h('h2', say('needsAttention')), attention, failures.draw(services, ofNodes.all ?? [])),
          h('div', recent, watches.draw(), silences.drawAll(actions)),
        ),
        missing.drawMissing(),
        serverSection(servers, own.value),
        history.value && timeline(history.value, cluster.value?.Servers ?? []),
      ]
    },
  }
}

/** @param {Live<unknown>} source */
const hasFailed = ({ refusal, isDenied, isUnanswered }) => isUnanswered || (refusal !== '' && !isDenied)

/** @param {readonly Live<unknown>[]} sources */
function gapOf(sources) {
  if (sources.some(hasFailed)) return 'failed'
  return sources.every(({ hasAnswered }) => hasAnswered) ? undefined : 'pending'
}

/** @param {readonly Server[]} servers @param {Self | undefined} self */
function serverSection(servers, self) {
  const term = otherDatacenter() === '' && self?.Stats.raft?.['term']
  return (
    servers.length > 0 && [
      h('h2', say('servers'), ' ', h('small', term && say('term', { term }))),
      serverCards(servers),
    ]
  )
}

const unknownState = () =>
  h('header.headline', h('h1', { tabindex: -1 }, stateMark('warning'), h('span', say('stateUnknown'))))

const nothingToSee = () => [
  h('h1', { tabindex: -1 }, say('cannotSeeCluster')),
  h('p.empty', sentence('logInToSee', { link: h('a', { href: loginAddress() }, say('logIn')) })),
]

/** @param {readonly Listed[]} services @param {readonly Counted[]} nodes @param {ReadonlySet<string>} outdated */
function tiles(services, nodes, outdated) {
  const count = services.reduce((sum, { InstanceCount }) => sum + InstanceCount, 0)
  return h(
    'div.tiles',
    tile('services', services, outdated, say('countInstances', { count })),
    tile('nodes', nodes, outdated),
  )
}

/** @param {'services' | 'nodes'} view @param {readonly Counted[]} all @param {ReadonlySet<string>} outdated @param {string} [note] */
function tile(view, all, outdated, note) {
  const sure = all.filter((each) => !isInDoubt(each.state, isOnAny(each, outdated)))
  const counts = countStates(sure, ({ state }) => state)
  const doubtful = all.length - sure.length
  const part = (/** @type {State} */ state, count = counts[state], word = stateWord(state)) =>
    !!count && h('span', stateMark(state, ''), h('b', written(count)), ' ', word, ' ')
  return h(
    'a.tile',
    { href: viewLink(view) },
    h('span', say(view), ' ', h('small', note)),
    h('strong', written(all.length)),
    bar({ ...counts, warning: (counts.warning ?? 0) + doubtful }),
    h(
      'small.legend',
      states.map((state) => part(state)),
      part('warning', doubtful, say('lastKnownPassing')),
    ),
  )
}
