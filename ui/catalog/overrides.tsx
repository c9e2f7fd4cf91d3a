/** The overrides of a service or a node: what they change, who set them and why. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { CatalogOverride, OverrideChange, Service } from '../../sdk/src/gen/api.ts'
import { sendIn } from '../data/client.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { shownScope, type Scope } from '../data/scope.ts'
import type { Subject } from '../history/feed.ts'
import type { Actions } from '../parts/actions.tsx'
import { classes } from '../parts/classes.ts'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import { OriginLine } from './origin.tsx'

export type Target = Pick<CatalogOverride, 'Node' | 'ServiceID' | 'ServiceName' | 'WithTag'>

const parts = ['Maintenance', 'Weights', 'Tags', 'Meta'] as const
type Part = (typeof parts)[number]

/** The maximum number of changes that the agent accepts in one request. */
const changesMax = 1_000

const keyOf = ({ Node, ServiceID, ServiceName, WithTag }: Target): string =>
  JSON.stringify([Node.toLowerCase(), WithTag ?? ServiceID, ServiceName.toLowerCase()])

export const targetOf = (node: string, service?: Service): Target => ({
  Node: node,
  ServiceID: service?.ID ?? '',
  ServiceName: service?.Service ?? '',
})

/** Instances on different nodes often have the same ID. */
export const nameOf = ({ Node, ServiceID }: Pick<Target, 'Node' | 'ServiceID'>): ComponentChildren =>
  ServiceID ? sentence('instanceOnNode', { id: ServiceID, node: Node }) : verbatim(Node)

export interface Overrides {
  readonly all: readonly CatalogOverride[]
  readonly of: (target: Target) => CatalogOverride | undefined
}

/** The view works without overrides. The node view polls, because it has no connection left for a blocking query. */
export function useOverrides(query: Subject): Overrides {
  const { value } = useLive(request('GET /v1/catalog/overrides', { query }), {
    isQuiet: true,
    isPolled: 'node' in query,
  })
  return useMemo(() => {
    const byKey = new Map(value?.map((each) => [keyOf(each), each]))
    return { all: value ?? [], of: (target) => byKey.get(keyOf(target)) }
  }, [value])
}

/** A line for each part. */
export function OverrideList({
  override,
  actions,
  isCard,
}: {
  override: CatalogOverride | undefined
  actions: Actions
  isCard?: boolean
}): ComponentChildren {
  // Outside `default`, a record may only repeat the drain of its host, which the node's checks show.
  if (!override || !parts.some((part) => override.Origins[part])) return null
  const confirm = (part: Part): void =>
    actions.ask({
      title: say('removeOverride'),
      about: sentence('overrideEnds', {
        what: partText(override, part),
        name: override.WithTag ?? nameOf(override),
      }),
      name: say('removeOverride'),
      run: () => removeOverride(override, part),
    })
  return (
    <ul class={classes('overrides', isCard && 'card')}>
      {parts.map(
        (part) =>
          override.Origins[part] && (
            <li key={part}>
              <div>
                <b>{partText(override, part)}</b>
                <OriginLine origin={override.Origins[part]} />
              </div>
              <button onClick={() => confirm(part)}>{say('removeOverride')}</button>
            </li>
          ),
      )}
    </ul>
  )
}

/** The overrides that are waiting for an instance to return, or for new ones with a tag. */
export function AbsentOverrides({
  overrides,
  present,
  actions,
}: {
  overrides: Overrides
  present: readonly Target[]
  actions: Actions
}): ComponentChildren {
  const keys = new Set(present.map(keyOf))
  // The instances with a tag show its weights themselves.
  const tagsInUse = new Set(overrides.all.flatMap(({ Origins }) => Origins['Weights']?.WithTag ?? []))
  const absent = overrides.all.filter(
    (override) => !keys.has(keyOf(override)) && !tagsInUse.has(override.WithTag ?? ''),
  )
  if (absent.length === 0) return null
  return (
    <>
      <h2>{say('absentOverrides')}</h2>
      <div class="cards">
        {absent.map((override) => (
          <div key={keyOf(override)} class="card">
            <p>
              {override.WithTag
                ? sentence('newInstancesWithTag', { tag: override.WithTag })
                : nameOf(override)}
            </p>
            <OverrideList override={override} actions={actions} />
          </div>
        ))}
      </div>
    </>
  )
}

function partText(
  { Maintenance = '', Weights, Tags = [], Meta = {} }: CatalogOverride,
  part: Part,
): ComponentChildren {
  if (part === 'Maintenance') return sentence('overriddenMaintenance', { reason: Maintenance })
  if (part === 'Weights') return say('weightIs', { weight: Weights?.Passing ?? 0 })
  if (part === 'Tags') return sentence('overriddenTags', { values: list(Tags.map(verbatim)) })
  return sentence('overriddenMeta', {
    values: list(Object.entries(Meta).map((pair) => verbatim(pair.join('=')))),
  })
}

export async function setOverrides(changes: readonly OverrideChange[]): Promise<void> {
  const scope = shownScope()
  for (let at = 0; at < changes.length; at += changesMax)
    await sendIn(scope, request('PUT /v1/catalog/override', { body: changes.slice(at, at + changesMax) }))
}

/** Without a node, removes the override for all instances of the service. */
export async function removeOverride(
  { Node, ServiceID, ServiceName, WithTag }: Partial<Target>,
  part: Part,
  scope: Scope = shownScope(),
): Promise<void> {
  const query = {
    node: Node || undefined,
    'with-tag': WithTag,
    'service-id': ServiceID || undefined,
    service: ServiceName || undefined,
    part: [part.toLowerCase() as Lowercase<Part>],
  }
  await sendIn(scope, request('DELETE /v1/catalog/override', { query }))
}
