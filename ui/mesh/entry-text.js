/** Converts config entries to and from editable text. Pure. */

/** @import { Entry } from './answers.d.ts' */

/** What a new entry starts with. @type {Readonly<Record<string, (name: string) => object>>} */
const templates = {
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

/** @param {unknown} value */
const json = (value) => `${JSON.stringify(value, undefined, 2)}\n`

/** @param {string} Kind @param {string} Name */
export const templateOf = (Kind, Name) => json({ Kind, Name, ...templates[Kind]?.(Name) })

const stamps = ['CreateIndex', 'ModifyIndex', 'Hash', 'Status']
const derivedInSources = [
  'Precedence',
  'Type',
  'LegacyID',
  'LegacyMeta',
  'LegacyCreateTime',
  'LegacyUpdateTime',
]

/** @param {object} value @param {readonly string[]} names */
const without = (value, names) =>
  Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name)))

/** Omits the fields that the servers add. @param {Entry} entry */
export function textOf(entry) {
  const { Sources: sources } = entry
  const own = without(entry, stamps)
  return json(
    Array.isArray(sources)
      ? { ...own, Sources: sources.map((each) => without(each, derivedInSources)) }
      : own,
  )
}

/** Writing the entry drops the IDs that the legacy API gave to its intentions. @param {Entry} entry */
export const hasLegacyIds = ({ Sources: sources }) =>
  Array.isArray(sources) && sources.some((each) => each.LegacyID)

/** An entry of kind `mesh` has no name in JSON. @param {Entry} entry @returns {Entry} */
export const withName = (entry) => (entry.Name ? entry : { ...entry, Name: entry.Kind })

/** Which entry a text describes. Field names are case-insensitive. Undefined unless it is a JSON object. @param {string} text */
export function idIn(text) {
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

/** @param {unknown} value @returns {any[]} */
const rowsOf = (value) => (Array.isArray(value) ? value : [])

/** The names and numbers that distinguish entries in a list. @param {Entry} entry @returns {readonly string[]} */
export function gistOf(entry) {
  /** @type {Record<string, any>} */
  const { Protocol, Config, Splits, Routes, Subsets, Redirect, Sources, Listeners, Services, Rules, Status } =
    entry
  const faults = rowsOf(Status?.Conditions).filter(
    (each) => each.Status === (each.Type === 'Conflicted' ? 'True' : 'False'),
  )
  return [
    ...new Set(faults.map(({ Reason }) => Reason)),
    ...new Set(rowsOf(Rules).flatMap((rule) => rowsOf(rule.Services).map(({ Name }) => `→ ${Name}`))),
    Protocol ?? Config?.protocol,
    Redirect && `→ ${Redirect.Service ?? Redirect.Datacenter ?? Redirect.ServiceSubset}`,
    ...Object.keys(Subsets ?? {}),
    ...rowsOf(Splits).map((each) => `${each.ServiceSubset ?? each.Service ?? entry.Name} ${each.Weight}%`),
    ...rowsOf(Routes).map(({ Match, Destination }) => {
      const { PathExact, PathPrefix, PathRegex, Header } = Match?.HTTP ?? {}
      return `${PathExact ?? PathPrefix ?? PathRegex ?? Header?.[0]?.Name ?? '*'} → ${Destination?.Service ?? Destination?.ServiceSubset ?? entry.Name}`
    }),
    ...rowsOf(Listeners).map((each) => `:${each.Port} ${each.Protocol}`),
    ...rowsOf(Sources).map(({ Name, Action = 'HTTP' }) => `${Name} (${Action})`),
    ...rowsOf(Services).map(({ Name }) => Name),
  ].filter((each) => typeof each === 'string' && each !== '')
}
