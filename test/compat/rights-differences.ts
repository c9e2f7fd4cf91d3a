/** Where tokens see or may do something else than with Consul 1.8.7, and why. */
import type { Case } from './case.ts'
import { rulesOfTokens } from './rights-tokens.ts'
import type { Seen } from './seen.ts'

export interface RightsDifference {
  readonly why: string
  /** What ours shows, from what Consul shows; the same object if there is no difference. */
  ours(theirs: Seen, asked: Case, token: string): Seen
}

const nodesOf: Readonly<Record<string, readonly string[]>> = {
  'svc-web': ['node-a', 'node-b'],
  'tag-web-a': ['node-a'],
  'tag-web-b': ['node-b'],
  'svc-db': ['node-a'],
  'tag-db': ['node-a'],
  'svc-gone': ['node-b'],
  'svc-local': ['server-1'],
}

function seesNode(token: string, node: string): boolean {
  const rules = rulesOfTokens[token] ?? ''
  return rules.includes('node_prefix ""') || rules.includes(`node "${node}"`)
}

export const rightsDifferences: readonly RightsDifference[] = [
  {
    why: 'Services are listed if the token may also read a node that runs them, as in newer releases.',
    ours(theirs, { target }, token) {
      if (!target.startsWith('/v1/catalog/services')) return theirs
      const isWanted = (node: string): boolean => !target.includes('meta-b') || node === 'node-b'
      const records = theirs.records.filter((record) =>
        nodesOf[record]?.some((node) => isWanted(node) && seesNode(token, node)),
      )
      return records.length === theirs.records.length ? theirs : { ...theirs, records }
    },
  },
  {
    why: 'What the agent does not know cannot be deregistered: a 404, as in newer releases.',
    ours: (theirs, { target }) =>
      theirs.status === 500 && target.includes('/deregister/') ? { ...theirs, status: 404 } : theirs,
  },
  {
    why: 'A token that may not read the gossip keys is refused with 403 like everywhere, not with 500.',
    ours: (theirs, { target }, token) =>
      target.includes('/keyring') && !rulesOfTokens[token]?.includes('keyring')
        ? { ...theirs, status: 403 }
        : theirs,
  },
]
