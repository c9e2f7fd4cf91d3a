/** Where a call from `east` ends whose service fails over to `west`: docs/mesh-traffic.md. */
export const datacenters = ['east', 'west'] as const
export type Datacenter = (typeof datacenters)[number]

export const modes = ['', 'none', 'local', 'remote'] as const
export type Mode = (typeof modes)[number]

/** The entries with a mode, by precedence: an override of the callers, `proxy-defaults`, and the called service. */
export const places = ['override', 'global', 'destination'] as const
export type Place = (typeof places)[number]

export const parts = ['instance', 'gateway'] as const
export type Part = (typeof parts)[number]

export interface Federation {
  readonly modes: Readonly<Record<Place, Mode>>
  readonly failing: readonly `${Part} in ${Datacenter}`[]
  readonly isDenied: boolean
}

export type FederationOperation =
  | { readonly type: 'set-mode'; readonly place: Place; readonly mode: Mode }
  | { readonly type: 'report'; readonly part: Part; readonly datacenter: Datacenter; readonly isUp: boolean }
  | { readonly type: 'intend'; readonly isDenied: boolean }

export const firstFederation: Federation = {
  modes: { override: '', global: '', destination: '' },
  failing: [],
  isDenied: false,
}

export function applyToFederation(before: Federation, operation: FederationOperation): Federation {
  if (operation.type === 'intend') return { ...before, isDenied: operation.isDenied }
  if (operation.type === 'set-mode')
    return { ...before, modes: { ...before.modes, [operation.place]: operation.mode } }
  const name = `${operation.part} in ${operation.datacenter}` as const
  const others = before.failing.filter((each) => each !== name)
  return { ...before, failing: operation.isUp ? others : [...others, name] }
}

/** The datacenter that gets the call, whatever intentions say. */
function targetOf({ modes: given, failing }: Federation): Datacenter | undefined {
  if (!failing.includes('instance in east')) return 'east'
  const mode = places.map((place) => given[place]).find(Boolean)
  const needed: Federation['failing'] = [
    'instance in west',
    ...(mode === 'local' || mode === 'remote' ? (['gateway in west'] as const) : []),
    ...(mode === 'local' ? (['gateway in east'] as const) : []),
  ]
  return needed.some((each) => failing.includes(each)) ? undefined : 'west'
}

export const endingIn = (federation: Federation): Datacenter | 'failed' =>
  (!federation.isDenied && targetOf(federation)) || 'failed'

/** `connect explain` cannot know whether a proxy of another datacenter has a deny. */
export function verdictIn(federation: Federation): string {
  if (federation.isDenied && targetOf(federation) === 'west') return 'unknown'
  return endingIn(federation) === 'failed' ? 'no' : 'yes'
}
