/** Finds the regular expressions of a source file. */
import { stripTypeScriptTypes } from 'node:module'
import { runInNewContext } from 'node:vm'
import { parseAst } from 'rolldown/parseAst'
import type { ESTree } from 'rolldown/utils'

export interface Expression {
  /** A literal, or a call of `RegExp`, as it is written but on one line. */
  readonly code: string
  readonly line: number
  /** Undefined if it depends on values that are not constants of its file. */
  readonly pattern: { readonly source: string; readonly flags: string } | undefined
}

/** Values for the variables in a call of `RegExp`. */
export type Example = Readonly<Record<string, unknown>>

function nodesOf(value: unknown, found: ESTree.Node[] = []): ESTree.Node[] {
  if (typeof value !== 'object' || value === null) return found
  if ('type' in value) found.push(value as ESTree.Node)
  for (const child of Object.values(value)) nodesOf(child, found)
  return found
}

const isRegExpCall = (node: ESTree.Node): boolean =>
  (node.type === 'NewExpression' || node.type === 'CallExpression') &&
  node.callee.type === 'Identifier' &&
  node.callee.name === 'RegExp'

const namesIn = (node: ESTree.Node): string[] =>
  nodesOf(node).flatMap((each) => (each.type === 'Identifier' ? each.name : []))

/** The top-level constants that a node uses, also indirectly, in the order of the file. */
function constantsFor(node: ESTree.Node, { body }: ESTree.Program): ESTree.Node[] {
  const constants = body
    .map((each) => (each.type === 'ExportNamedDeclaration' ? each.declaration : each))
    .flatMap((each) =>
      each?.type === 'VariableDeclaration' && each.kind === 'const' ? each.declarations : [],
    )
    .filter(({ end }) => end <= node.start)
  const used = new Set(namesIn(node))
  const needed: ESTree.Node[] = []
  for (const constant of constants.toReversed()) {
    if (constant.id.type !== 'Identifier' || !used.has(constant.id.name)) continue
    needed.unshift(constant)
    for (const name of namesIn(constant)) used.add(name)
  }
  return needed
}

function evaluate(script: string, example: Example): Expression['pattern'] {
  try {
    const { source, flags } = runInNewContext(stripTypeScriptTypes(script), { ...example }) as RegExp
    return { source, flags }
  } catch {
    return undefined
  }
}

export function expressionsIn(
  text: string,
  exampleFor: (code: string) => Example | undefined,
  lang: 'ts' | 'tsx' = 'ts',
): Expression[] {
  const program = parseAst(text, { lang })
  const nodes = nodesOf(program)
  const textOf = ({ start, end }: ESTree.Span): string => text.slice(start, end)
  const isInFunction = ({ start, end }: ESTree.Span): boolean =>
    nodes.some((each) => each.type.includes('Function') && each.start <= start && end <= each.end)
  const lineOf = ({ start }: ESTree.Span): number => text.slice(0, start).split('\n').length
  return nodes.flatMap((node): Expression | [] => {
    if (node.type === 'Literal' && 'regex' in node) {
      const { pattern: source, flags } = node.regex
      return { code: textOf(node), line: lineOf(node), pattern: { source, flags } }
    }
    if (!isRegExpCall(node)) return []
    const code = textOf(node).replaceAll(/\n */g, '')
    // In a function, a variable may have the name of a constant.
    const constants = isInFunction(node) ? [] : constantsFor(node, program)
    const script = [...constants.map((each) => `const ${textOf(each)}`), textOf(node)].join(';\n')
    return { code, line: lineOf(node), pattern: evaluate(script, exampleFor(code) ?? {}) }
  })
}
