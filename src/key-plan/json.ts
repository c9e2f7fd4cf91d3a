/** JSON, also with comments and trailing commas. */
import { parseTree, visit, type JSONVisitor, type Node } from 'jsonc-parser'
import { firstMistakeIn } from '../formats/json.ts'
import { faultAt, type Fault } from './problem.ts'
import type { Tree } from './tree.ts'

export function checkJson(text: string, format: 'json' | 'jsonc'): Fault | undefined {
  const mistake = firstMistakeIn(text, format === 'jsonc')
  const needsJsonc = mistake && format === 'json' && !firstMistakeIn(text, true)
  return (
    mistake && faultAt(needsJsonc ? 'needs-jsonc' : 'syntax', text, mistake.offset, `JSON: ${mistake.code}`)
  )
}

/** For text that has passed the check. */
export function jsonTree(text: string): Tree {
  const treeOf = ({ type, offset, length, value, children = [] }: Node): Tree => {
    if (type === 'array' || type === 'null') return { refused: type === 'array' ? 'list' : 'null', offset }
    if (type !== 'object')
      return { text: type === 'string' ? (value as string) : text.slice(offset, offset + length) }
    const pairs = children.map((property) => property.children as [Node, Node])
    return {
      members: pairs.map(([name, inner]) => ({
        name: name.value as string,
        offset: name.offset,
        value: treeOf(inner),
      })),
    }
  }
  return treeOf(parseTree(text, [], { allowTrailingComma: true }) as Node)
}

/** .NET ignores the case of names, and joins them with colons. It refuses a file that sets one twice. */
export function duplicateSetting(text: string): Fault | undefined {
  const paths = new Set<string>()
  let fault: Fault | undefined
  const onObjectProperty: JSONVisitor['onObjectProperty'] = (
    name,
    offset,
    _length,
    _line,
    _column,
    parents,
  ) => {
    const path = [...parents(), name].join(':').toUpperCase()
    if (paths.has(path)) fault ??= faultAt('duplicate-setting', text, offset)
    paths.add(path)
  }
  visit(text, { onObjectProperty }, { allowTrailingComma: true })
  return fault
}

/** Where an item of the outermost list begins. */
export const offsetOfItem = (text: string, item: number): number =>
  parseTree(text)?.children?.[item]?.offset ?? 0
