/** What `acl grant` and the list of denials agree on: the mark of its policies, and how a right is typed. */
import { anonymousAccessorId } from '../base/failure.ts'
import { namespaceFault } from '../domain/namespace.ts'
import type { Resource, Use } from '../ports/access.ts'
import type { DenialRow } from './denial-table.ts'
import { isPlain } from './rule.ts'

export interface Application {
  readonly name: string
  /** Undefined for `default`. */
  readonly namespace?: string | undefined
}

export const isApplicationName = (name: string): boolean => /^\w[\w.-]{0,99}$/.test(name)

/** The description of a policy begins with this. Policy names ignore case and lack dots, so they cannot tell. */
export function markOf(owner: Application | { readonly accessorId: string }): string {
  if ('accessorId' in owner) return `Made by acl grant for the token ${owner.accessorId};`
  const place = owner.namespace === undefined ? '' : ` in the namespace ${owner.namespace}`
  return `Made by acl grant for the application ${owner.name}${place};`
}

export function applicationIn(description: string): Application | undefined {
  const mark = /^Made by acl grant for the application ([\w.-]+)(?: in the namespace ([a-z\d-]+))?;/
  const [, name, namespace] = mark.exec(description) ?? []
  return name !== undefined && isApplicationName(name) ? { name, namespace } : undefined
}

export const policyNameOf = ({ name, namespace }: Application): string =>
  `app-${name.replaceAll('.', '_')}${namespace === undefined ? '' : `-in-${namespace}`}`

/** Whoever has these controls the cluster, so nobody should paste them in passing. */
const neverOffered: readonly Resource[] = ['acl', 'keyring', 'operator']
const discovery: readonly Resource[] = ['node', 'query', 'service']

/**
 * The command that grants what a row lacks, to the application or else to the token. Undefined if none is offered.
 * `namespace` is the one to name, if any.
 */
export function grantCommand(
  { accessorId, right, lacksNodes, isAltered, isHidden }: DenialRow,
  application: string | undefined,
  namespace: string | undefined,
): string | undefined {
  if (!right || isAltered || isHidden || neverOffered.includes(right.resource)) return undefined
  if (namespace !== undefined && namespaceFault(namespace)) return undefined
  const isAnonymous = accessorId === anonymousAccessorId
  if (isAnonymous && !(right.access === 'read' && discovery.includes(right.resource))) return undefined
  return [
    'proconsul acl grant',
    isAnonymous ? '-accessor-id=anonymous' : (application ?? `-accessor-id=${accessorId}`),
    ...(namespace === undefined ? [] : [`-namespace=${namespace}`]),
    allowFlag(isForAllIntentions(right) ? { ...right, name: '', isBelow: true } : right),
    ...(lacksNodes ? ['-allow=node_prefix:read:'] : []),
  ].join(' ')
}

/** No rule for the name `*` allows that. */
const isForAllIntentions = ({ resource, access, name }: Use): boolean =>
  resource === 'intention' && access === 'write' && name === '*'

/** As in a policy: `key`, or `key_prefix`. */
const kindOf = ({ resource, access, isBelow }: Use): string =>
  (isBelow || access === 'list') && !isPlain(resource) ? `${resource}_prefix` : resource

/**
 * Shells differ in what their quotes protect, and a terminal runs control characters before any shell sees them. So
 * an unusual name becomes a JSON string in which nothing but its spaces means anything to a shell.
 */
function allowFlag(right: Use): string {
  const start = `-allow=${kindOf(right)}:${right.access}`
  if (isPlain(right.resource)) return start
  const escaped = right.name.replaceAll(/[^\p{L}\p{N} _./,:@+=-]/gu, (char) =>
    char.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  )
  if (escaped !== right.name || escaped.includes(' ')) return `'${start}:"${escaped}"'`
  // In PowerShell, a comma makes a list, whose items may become arguments of their own.
  return escaped.includes(',') ? `'${start}:${escaped}'` : `${start}:${escaped}`
}
