/** Compiles all mutants of a file into it, each behind a call of `isMutant(id)`, so that one process can try them all. */
import { stripTypeScriptTypes } from 'node:module'
import { parseAst } from 'rolldown/parseAst'
import type { ESTree } from 'rolldown/utils'
import type { OtherNames } from './names.ts'

type Node = ESTree.Node

export interface Instrumented {
  readonly code: string
  /** The ID of a mutant describes it: `file:line:column original → replacement`. */
  readonly mutants: readonly string[]
}

const swaps = new Map(
  ['< <=', '> >=', '+ -', '* /', '+= -=', 'min max', 'some every'].flatMap((pair) => {
    const [one, other] = pair.split(' ') as [string, string]
    return [[one, other] as const, [other, one] as const]
  }),
)

/** With `functions`, only the functions and methods of these names are mutated. With `names`, only names are. */
export function instrument(
  file: string,
  source: string,
  functions?: readonly string[],
  names?: OtherNames,
): Instrumented {
  // Types become spaces, so all positions stay.
  const script = stripTypeScriptTypes(source)
  const mutants: string[] = []

  const changesOf = (node: Node, parent: Node): readonly string[] =>
    names ? renamed(node, parent, script, names) : replacementsOf(node, parent, script)

  function print(node: Node, parent: Node, isInside: boolean): string {
    const entersScope = isInside || isScope(node, parent, functions)
    let [code, at] = ['', node.start]
    for (const child of childrenOf(node)) {
      // The key and the value of `{ a }` are the same text.
      if (child.start < at) continue
      code += script.slice(at, child.start) + print(child, node, entersScope)
      at = child.end
    }
    code += script.slice(at, node.end)
    // Without a semicolon, a line that now begins with a parenthesis would continue the one before.
    if (node.type === 'ExpressionStatement' && names && code.startsWith('(')) code = `void 0, ${code}`
    for (const replacement of isInside ? changesOf(node, parent) : []) {
      const id = `${file}:${describe(node, replacement, script)}`
      const isActive = `isMutant(${JSON.stringify(id)})`
      mutants.push(id)
      code = node.type.endsWith('Statement')
        ? `if (${isActive}) {${replacement}} else ${code}`
        : `(${isActive} ? (${replacement}) : (${code}))`
    }
    return code
  }

  const program = parseAst(script)
  return { code: print(program, program, false), mutants }
}

/** Code outside functions and classes runs only once, before any mutant is active. */
function isScope(node: Node, parent: Node, functions: readonly string[] | undefined): boolean {
  if (!functions) return /Function|ClassBody/.test(node.type)
  const named = node.type === 'FunctionDeclaration' ? node : parent
  const name = 'key' in named ? named.key : 'id' in named ? named.id : undefined
  return node.type.includes('Function') && !!name && 'name' in name && functions.includes(name.name as string)
}

function childrenOf(node: Node): readonly Node[] {
  return (Object.values(node).flat() as (Node | null)[])
    .filter((value): value is Node => value?.type !== undefined)
    .toSorted((a, b) => a.start - b.start || b.end - a.end)
}

function replacementsOf(node: Node, parent: Node, script: string): readonly string[] {
  const text = ({ start, end }: Node): string => script.slice(start, end)
  const swapped = (word: string, after: Node): readonly string[] => {
    const [head, tail] = [script.slice(node.start, after.end), script.slice(after.end, node.end)]
    const other = swaps.get(word)
    return other === undefined ? [] : [head + tail.replace(word, other)]
  }
  if (node.type === 'ExpressionStatement')
    return node.expression.type === 'AwaitExpression' ? ['', `void ${text(node.expression.argument)}`] : ['']
  if (node.type === 'Literal') return typeof node.value === 'boolean' ? [String(!node.value)] : []
  const constants = constantsFor(node, parent)
  if (node.type === 'BinaryExpression' || node.type === 'AssignmentExpression')
    return [...constants, ...swapped(node.operator, node.left)]
  if (node.type === 'LogicalExpression' && node.operator === '??') return [...constants, text(node.right)]
  if (node.type === 'CallExpression' && node.callee.type === 'MemberExpression')
    return [...constants, ...swapped(text(node.callee.property), node.callee.object)]
  return constants
}

/** Only a value that is read can stand behind a switch. An assignment is replaced as a whole. */
function renamed(node: Node, parent: Node, script: string, names: OtherNames): readonly string[] {
  const target = node.type === 'AssignmentExpression' ? node.left : node
  const name = target.type === 'MemberExpression' && !target.computed ? target.property : target
  if (name.type !== 'Identifier' && name.type !== 'PrivateIdentifier') return []
  const isWritten =
    /Pattern|Update/.test(parent.type) || (parent.type === 'AssignmentExpression' && parent.left === node)
  const isProperty = parent.type === 'MemberExpression' && !parent.computed && parent.property === node
  // Parentheses would take `this` from a call, and end an optional chain.
  const isCalled = 'callee' in parent && parent.callee === node
  const isInChain = parent.type === 'MemberExpression' && script.slice(node.start, node.end).includes('?.')
  if (isWritten || isProperty || isCalled || isInChain) return []
  const [head, tail] = [script.slice(node.start, name.start), script.slice(name.end, node.end)]
  return (names[name.end] ?? []).map((other) => head + other + tail)
}

/** A condition always holds or never, and a part of one is left out. */
function constantsFor(node: Node, parent: Node): readonly string[] {
  if (parent.type === 'LogicalExpression' && parent.operator !== '??') {
    const isChain = node.type === 'LogicalExpression' && node.operator === parent.operator
    return isChain ? [] : [String(parent.operator === '&&')]
  }
  if ('test' in parent && parent.test === node && parent.type !== 'SwitchCase')
    return /While|For/.test(parent.type) ? ['false'] : ['true', 'false']
  return 'operator' in node && /^(?:[!=]==|[<>]=?|!|&&|\|\|)$/.test(node.operator) ? ['true', 'false'] : []
}

function describe({ start, end }: Node, replacement: string, script: string): string {
  const lines = script.slice(0, start).split('\n')
  const change = `${script.slice(start, end)} → ${replacement || 'nothing'}`.replaceAll(/\s+/g, ' ')
  return `${lines.length}:${(lines.at(-1)?.length ?? 0) + 1} ${change}`
}
