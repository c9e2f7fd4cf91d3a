/** YAML in the failsafe schema, where every scalar is text. */
import { isAlias, isMap, isNode, isScalar, parseAllDocuments, visit, type Document, type Pair } from 'yaml'
import { faultAt, type Fault } from './problem.ts'
import { isNull } from './spring/scalars.ts'
import type { Member, Tree } from './tree.ts'

/** The library's check for duplicate names takes quadratic time. */
export const documentsOf = (text: string): readonly Document.Parsed[] =>
  parseAllDocuments(text, { schema: 'failsafe', uniqueKeys: false, prettyErrors: false })

export const offsetOf = (node: unknown): number => (isNode(node) ? (node.range?.[0] ?? 0) : 0)

export function checkYaml(text: string): Fault | undefined {
  for (const document of documentsOf(text)) {
    const [error] = document.errors
    const fault = error
      ? faultAt('syntax', text, error.pos[0], `YAML: ${error.code}`)
      : checkNames(document, text)
    if (fault) return fault
  }
  return undefined
}

function checkNames(document: Document, text: string): Fault | undefined {
  const anchors = new Set<string>()
  let fault: Fault | undefined
  visit(document, {
    Node(_, node) {
      if (node.anchor) anchors.add(node.anchor)
      if (isAlias(node) && !anchors.has(node.source))
        fault ??= faultAt('syntax', text, offsetOf(node), 'YAML: BAD_ALIAS')
      if (!isMap(node)) return
      const names = new Set<unknown>()
      for (const { key } of node.items) {
        if (!isScalar(key) || key.value === '<<') continue
        if (names.has(key.value)) fault ??= faultAt('duplicate-name', text, offsetOf(key))
        names.add(key.value)
      }
    },
  })
  return fault
}

/** For text that has passed the check. */
export function yamlTree(text: string): Tree {
  const [first, second] = documentsOf(text)
  if (second) return { refused: 'several-documents', offset: second.range[0] }
  return isMap(first?.contents)
    ? treeOf(first.contents, offsetOf(first.contents))
    : { refused: 'not-a-map', offset: 0 }
}

function treeOf(node: unknown, offset: number): Tree {
  if (!isNode(node)) return { refused: 'null', offset }
  if (isAlias(node)) return { refused: 'alias', offset }
  if (node.tag) return { refused: 'tag', offset }
  if (isMap(node)) return { members: node.items.map(memberOf) }
  if (!isScalar(node)) return { refused: 'list', offset }
  const text = node.source ?? ''
  const isUnquoted = node.type === 'PLAIN'
  return isUnquoted && isNull(text) ? { refused: 'null', offset } : { text, isUnquoted }
}

function memberOf({ key, value }: Pair): Member {
  const offset = offsetOf(key)
  const name = isScalar(key) ? (key.source ?? '') : ''
  if (isScalar(key) && key.tag) return { name, offset, value: { refused: 'tag', offset } }
  const isMerge = isScalar(key) && key.type === 'PLAIN' && name === '<<'
  return { name, offset, value: isMerge ? { refused: 'merge-key', offset } : treeOf(value, offset) }
}
