/** Converts config entries to and from editable text. Pure. */
import type { ConfigEntry } from '../../sdk/src/gen/api.ts'

export interface EntryId {
  readonly Kind: string
  readonly Name: string
}

/** What a new entry starts with. */
const templates: Readonly<Record<string, (name: string) => object>> = {
  'service-defaults': () => ({ Protocol: 'http' }),
  'service-router': (name) => ({
    Routes: [
      {
        Match: { HTTP: { PathPrefix: '/' } },
        Destination: { Service: name, RequestTimeout: '15s', NumRetries: 2, RetryOnConnectFailure: true },
      },
    ],
  }),
  'service-splitter': () => ({
    Splits: [
      { Weight: 90, ServiceSubset: 'v1' },
      { Weight: 10, ServiceSubset: 'v2' },
    ],
  }),
  'service-resolver': () => ({
    Subsets: { v1: { Filter: 'v1 in Service.Tags' }, v2: { Filter: 'v2 in Service.Tags' } },
  }),
  'service-intentions': () => ({ Sources: [{ Name: '', Action: 'allow' }] }),
  'ingress-gateway': () => ({ Listeners: [{ Port: 8080, Protocol: 'http', Services: [{ Name: '' }] }] }),
  'api-gateway': () => ({ Listeners: [{ Name: 'web', Port: 8080, Protocol: 'http' }] }),
  'http-route': (Name) => ({
    Parents: [{ Name: '' }],
    Rules: [{ Matches: [{ Path: { Match: 'prefix', Value: '/' } }], Services: [{ Name }] }],
  }),
  'tcp-route': (Name) => ({ Parents: [{ Name: '' }], Services: [{ Name }] }),
  'inline-certificate': () => ({ Certificate: '', PrivateKey: '' }),
  'file-system-certificate': () => ({ Certificate: '', PrivateKey: '' }),
  'terminating-gateway': () => ({ Services: [{ Name: '' }] }),
  'proxy-defaults': () => ({ Name: 'global', Config: { protocol: 'http' } }),
  mesh: () => ({ Name: 'mesh', TLS: { Incoming: { TLSMinVersion: 'TLSv1_2' } } }),
}

export const kinds = Object.keys(templates)

const json = (value: unknown) => `${JSON.stringify(value, undefined, 2)}\n`

export const templateOf = (Kind: string, Name: string) => json({ Kind, Name, ...templates[Kind]?.(Name) })

const stamps = ['CreateIndex', 'ModifyIndex', 'Hash', 'Status']
const derivedInSources = [
  'Precedence',
  'Type',
  'LegacyID',
  'LegacyMeta',
  'LegacyCreateTime',
  'LegacyUpdateTime',
]

const without = (value: object, names: readonly string[]) =>
  Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name)))

/** Omits the fields that the servers add. */
export function textOf(entry: ConfigEntry): string {
  const Sources =
    entry.Kind === 'service-intentions' && entry.Sources?.map((each) => without(each, derivedInSources))
  return json({ ...without(entry, stamps), ...(Sources && { Sources }) })
}

/** Writing the entry drops the IDs that the legacy API gave to its intentions. */
export const hasLegacyIds = (entry: ConfigEntry): boolean =>
  entry.Kind === 'service-intentions' && (entry.Sources ?? []).some(({ LegacyID }) => LegacyID)

/** An entry of kind `mesh` has no name in JSON. */
export const idOf = ({ Kind, Name }: ConfigEntry): EntryId => ({ Kind, Name: Name || Kind })

export const fullName = ({ Kind, Name }: EntryId): string => `${Kind}/${Name}`

/** Which entry a text describes. Field names are case-insensitive. Undefined unless it is a JSON object. */
export function idIn(text: string): EntryId | undefined {
  try {
    const fields = new Map(
      Object.entries(JSON.parse(text)).map(([name, value]) => [name.toLowerCase(), String(value)]),
    )
    const Kind = fields.get('kind') ?? ''
    return {
      Kind,
      Name: Kind === 'mesh' ? Kind : Kind === 'proxy-defaults' ? 'global' : (fields.get('name') ?? ''),
    }
  } catch {
    return undefined
  }
}

/** The names and numbers that distinguish entries in a list. */
export function gistOf(entry: ConfigEntry): readonly string[] {
  const conditions = ('Status' in entry && entry.Status?.Conditions) || []
  const faults = conditions.filter(
    ({ Status, Type }) => Status === (Type === 'Conflicted' ? 'True' : 'False'),
  )
  return [...new Set(faults.map(({ Reason }) => Reason)), ...(factsOf(entry) ?? [])].filter(
    (each): each is string => typeof each === 'string' && each !== '',
  )
}

function factsOf(entry: ConfigEntry): readonly unknown[] | undefined {
  switch (entry.Kind) {
    case 'service-defaults':
      return [entry.Protocol]
    case 'proxy-defaults':
      return [entry.Config?.['protocol']]
    case 'service-resolver': {
      const { Redirect: to, Subsets } = entry
      return [to && `→ ${to.Service ?? to.Datacenter ?? to.ServiceSubset}`, ...Object.keys(Subsets ?? {})]
    }
    case 'service-splitter':
      return entry.Splits?.map(
        (each) => `${each.ServiceSubset ?? each.Service ?? entry.Name} ${each.Weight}%`,
      )
    case 'service-router':
      return entry.Routes?.map(({ Match, Destination }) => {
        const { PathExact, PathPrefix, PathRegex, Header } = Match?.HTTP ?? {}
        return `${PathExact ?? PathPrefix ?? PathRegex ?? Header?.[0]?.Name ?? '*'} → ${Destination?.Service ?? Destination?.ServiceSubset ?? entry.Name}`
      })
    case 'service-intentions':
      return entry.Sources?.map(({ Name, Action = 'HTTP' }) => `${Name} (${Action})`)
    case 'ingress-gateway':
    case 'api-gateway':
      return entry.Listeners?.map(({ Port, Protocol }) => `:${Port} ${Protocol}`)
    case 'http-route':
      return [
        ...new Set(entry.Rules?.flatMap(({ Services }) => Services ?? []).map(({ Name }) => `→ ${Name}`)),
      ]
    case 'exported-services':
    case 'tcp-route':
    case 'terminating-gateway':
      return entry.Services?.map(({ Name }) => Name)
    case 'file-system-certificate':
    case 'inline-certificate':
    case 'mesh':
      return []
  }
}
