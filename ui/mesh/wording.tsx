/** Intentions and conditions on requests, in words. */
import type { ComponentChildren } from 'preact'
import type { Intention, ServiceRoute } from '../../sdk/src/gen/api.ts'
import { serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import type { Ends, Verdict } from './decision.ts'

type HttpMatch = NonNullable<NonNullable<ServiceRoute['Match']>['HTTP']>
type ValueMatch = Partial<
  Record<(typeof comparisons)[number][0], string | undefined> &
    Record<'IgnoreCase' | 'Invert', boolean | undefined>
>

const verdicts = {
  allow: 'allowed',
  deny: 'denied',
  'by-request': 'byRequest',
  unknown: 'verdictUnknown',
} as const

export const verdictText = (verdict: Verdict): string => say(verdicts[verdict])

/** An icon and a word. A denial is often intended, so it uses neither the colours nor the shapes of health states. */
export function DecisionMark({ verdict }: { verdict: Verdict }): ComponentChildren {
  return (
    <span class={`verdict ${verdict}`}>
      <i class={`sign ${verdict}`} />
      {verdictText(verdict)}
    </span>
  )
}

/** The form for its HTTP permissions. */
export const rulesLink = ({ SourceName: source, DestinationName: destination }: Ends): string =>
  withParameters(viewLink('intentions/rules'), { source, destination })

export function MeshTabs({ current }: { current: 'intentions' | 'entries' }): ComponentChildren {
  const tab = (path: string, name: string) => (
    <a href={viewLink(path)} aria-current={path === current ? 'page' : undefined}>
      {name}
    </a>
  )
  return (
    <nav class="mesh-tabs" aria-label={say('serviceMesh')}>
      {tab('intentions', say('intentions'))}
      {tab('entries', say('configEntries'))}
    </nav>
  )
}

export const linkTo = (name: string): ComponentChildren => <a href={serviceLink(name)}>{verbatim(name)}</a>

export function CallEnds({ ends, hasLinks }: { ends: Ends; hasLinks?: boolean }): ComponentChildren {
  const { SourceName: source, SourcePeer: peer, DestinationName: destination } = ends
  const end = (name: string) => (name === '*' ? say('allServices') : hasLinks ? linkTo(name) : verbatim(name))
  return (
    <span class="ends">
      {peer ? sentence('ofPeer', { name: source, peer }) : end(source)}
      <Arrow />
      {end(destination)}
    </span>
  )
}

export function Arrow(): ComponentChildren {
  return (
    <span class="arrow" role="img" aria-label={say('callsTo')}>
      {' → '}
    </span>
  )
}

export function CommandBlock({
  line,
  title = say('sameCommand'),
}: {
  line: string
  title?: string
}): ComponentChildren {
  return (
    <div class="command">
      <small>{title}</small>
      <pre translate={false} tabIndex={0}>
        {line}
      </pre>
    </div>
  )
}

/** In the order in which they are tried. */
export function PermissionList({
  intention,
  policy,
}: {
  intention: Intention | undefined
  policy: Verdict
}): ComponentChildren {
  if (!intention?.Permissions?.length) return undefined
  return (
    <ol class="rules">
      {intention.Permissions.map(({ Action, HTTP }, at) => (
        <li key={at}>
          <DecisionMark verdict={Action} />
          <span>{conditionsOf(HTTP) ?? say('everyRequest')}</span>
        </li>
      ))}
      <li>
        <DecisionMark verdict={policy} />
        <span>{list([say('otherRequests'), say('byDefault')])}</span>
      </li>
      <li>
        <small>{say('onlyEnvoy')}</small>
      </li>
    </ol>
  )
}

/** All conditions must match. Undefined if there are none. */
export function conditionsOf(match: HttpMatch = {}): ComponentChildren {
  const { PathExact: Exact, PathPrefix: Prefix, PathRegex: Regex, CaseInsensitive: IgnoreCase } = match
  const conditions = list([
    match.Methods?.length && code(match.Methods.join(' | ')),
    (Exact || Prefix || Regex) && condition([say('requestPath')], { Exact, Prefix, Regex, IgnoreCase }),
    ...(match.Header ?? []).map((each) =>
      condition(sentence('headerNamed', { name: code(each.Name) }), each),
    ),
    ...(match.QueryParam ?? []).map((each) =>
      condition(sentence('parameterNamed', { name: code(each.Name) }), each),
    ),
  ])
  return conditions.length > 0 ? conditions : undefined
}

const code = (text: string | undefined) => <code>{verbatim(text)}</code>

const comparisons = [
  ['Exact', 'partIs'],
  ['Prefix', 'partStarts'],
  ['Suffix', 'partEnds'],
  ['Contains', 'partContains'],
  ['Regex', 'partMatches'],
] as const

/** @param part of the request */
function condition(part: readonly ComponentChildren[], match: ValueMatch): ComponentChildren {
  const [field, text] = comparisons.find(([name]) => match[name]) ?? []
  const plain =
    field && text ? sentence(text, { part, value: code(match[field]) }) : sentence('partPresent', { part })
  const cased = match.IgnoreCase ? sentence('inAnyCase', { condition: plain }) : plain
  return match.Invert ? sentence('inverted', { condition: cased }) : cased
}
