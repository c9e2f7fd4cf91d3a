/** What lets several agents run in one simulated process. The rule for keys and signatures is in `.oxlintrc.json`. */
import { globSync, readFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { join } from 'node:path'
import { parseAst } from 'rolldown/parseAst'
import type { ESTree } from 'rolldown/utils'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..')
const sources = globSync('src/**/*.ts', { cwd: root }).toSorted()
const read = (file: string): string => readFileSync(join(root, file), 'utf8')

const nodeModules = `
  child_process crypto dgram diagnostics_channel dns dns/promises events ffi fs fs/promises http http2 https module net os path
  perf_hooks process querystring readline sea stream stream/consumers stream/promises timers timers/promises tls tty url util v8 vm
  worker_threads zlib`
  .trim()
  .split(/\s+/)
  .map((name) => `node:${name}`)

function unlistedModules(code: string): string[] {
  const found = code.matchAll(/\b(?:from|import|getBuiltinModule|require) ?\(?'([^']+)'/g)
  return [...found]
    .map(([, name = '']) => name)
    .filter((name) => (name.startsWith('node:') || isBuiltin(name)) && !nodeModules.includes(name))
}

test('src/ uses only the modules of Node.js that the simulator knows', () => {
  const remedy = 'simulate or refuse it in test/cluster-sim/host/ first, then list it here'
  const wrong = sources.flatMap((file) =>
    unlistedModules(read(file)).map((name) => `${file} uses ${name}: ${remedy}`),
  )
  expect(wrong).toEqual([])
})

test.each([
  ["import { fork } from 'node:cluster'", 'node:cluster'],
  ["import { readFile } from 'fs'", 'fs'],
  ["await import('node:sqlite')", 'node:sqlite'],
  ["getBuiltinModule('node:inspector')", 'node:inspector'],
])('%s is refused', (code, name) => expect(unlistedModules(code)).toEqual([name]))

/** Weak collections remember something about an object, which belongs to one agent. The others keep nothing between uses. */
const sharedClass =
  /^(?:WeakMap|WeakSet|Date|RegExp|URL|\w*Error|AlgorithmIdentifier|BlockList|Packr|Schema|XMLParser)$/

/** Agents may share these. */
const shared: Readonly<Record<string, string>> = {
  'src/agent/link/service-definition.ts framesType': 'a part of the protocol, parsed at its first use',
  'src/agent/local/files/registration-files.ts nothingRegistered': 'empty for ever',
  'src/agent/telemetry/tally.ts bits': 'written and read in one step',
  'src/agent/telemetry/tally.ts float': 'written and read in one step',
  'src/api/call.ts noQuery': 'empty for ever',
  'src/api/rights.ts allRights': 'allows everything for ever',
  'src/base/budget.ts unlimited': 'never runs out',
  'src/records/decode.ts lenientUtf8': 'keeps nothing between calls',
  'src/features/history/service-timeline.ts noChecks': 'empty for ever',
  'src/features/mesh/envoy/callers.ts steps': 'a pure function of a character',
  'src/features/mesh/xds/encode.ts types': 'parts of the protocol, by their names',
  'src/features/peering/reads/instances.ts asImported': 'only weak maps, by the rows of one agent',
  'src/features/peering/reads/instances.ts asShared': 'only weak maps, by the rows of one agent',
}
/** Each thread evaluates it anew. */
const threadEntry = 'src/api/http/threads/thread.ts'

/** The nodes that are evaluated together with `value`, which leaves out the bodies of functions. */
function nodesOf(value: unknown): ESTree.Node[] {
  if (typeof value !== 'object' || value === null) return []
  if (!('type' in value)) return Object.values(value).flatMap(nodesOf)
  const node = value as ESTree.Node
  return node.type.includes('Function') ? [] : [node, ...Object.values(node).flatMap(nodesOf)]
}

function keepsState(node: ESTree.Node): boolean {
  if (node.type !== 'NewExpression') return false
  const maker = node.callee.type === 'MemberExpression' ? node.callee.property : node.callee
  const name = maker.type === 'Identifier' ? maker.name : ''
  return ['Map', 'Set'].includes(name) ? node.arguments.length === 0 : !sharedClass.test(name)
}

function isChanged(name: string, code: string): boolean {
  const [start, member] = [String.raw`(?<![.\w#])${name}`, String.raw`(?:\.\w+|\[[^\]]+\])`]
  const changes = [
    String.raw`${start}${member}+!?(?:\+\+|--| (?:[-+*|&?]*)= )`,
    String.raw`(?:\+\+|--|delete |Object\.assign\()${start}\b`,
    String.raw`${start}${member}*\.(?:add|set|getOrInsert\w*|delete|clear|push|pop|shift|unshift|splice)\(`,
  ]
  return new RegExp(changes.join('|')).test(code)
}

/** The names of the variables and static fields that may change, and are not behind `processLocal`. */
function moduleState(code: string): string[] {
  const textOf = (node?: ESTree.Span | null): string => (node ? code.slice(node.start, node.end) : '')
  const isState = (name: string, declaration: ESTree.Node, value: ESTree.Node | null): boolean => {
    if (/^processLocal\b/.test(textOf(value))) return false
    const isOpenList = textOf(value).startsWith('[]') && !/readonly |as const/.test(textOf(declaration))
    const isData = /^\w+$/.test(name) && /^(?:[[{]|new (?:Map|Set)\b)/.test(textOf(value))
    return isOpenList || nodesOf(value).some(keepsState) || (isData && isChanged(name, code))
  }
  return nodesOf(parseAst(code, { lang: 'ts' }).body).flatMap((node) => {
    if (node.type === 'PropertyDefinition' && node.static)
      return !node.readonly || isState(textOf(node.key), node, node.value) ? [textOf(node.key)] : []
    if (node.type !== 'VariableDeclaration') return []
    return node.declarations.flatMap((each) => {
      const name = each.id.type === 'Identifier' ? each.id.name : textOf(each.id)
      return node.kind !== 'const' || isState(name, each, each.init) ? [name] : []
    })
  })
}

test('state at the top of a module belongs to one process', () => {
  const found = sources
    .filter((file) => file !== threadEntry)
    .flatMap((file) => moduleState(read(file)).map((name) => `${file} ${name}`))
  const remedy = 'create it with processLocal, or list it here if agents may share it'
  expect(found.filter((each) => !shared[each]).map((each) => `${each}: ${remedy}`)).toEqual([])
  expect(Object.keys(shared).filter((each) => !found.includes(each))).toEqual([])
})

test.each([
  'let x = 0',
  'export const x = new Map<string, number>()',
  'const x = { queue: new Queue() }',
  'const x: number[] = []',
  'const x = { last: 0 }; const next = () => ++x.last',
  'const x = {}; function keep(key) { x[key] ??= 1 }',
  'const x = new Set([1]); const keep = () => x.add(2)',
  'const x = new Map([[1, 1]]); const keep = () => x.getOrInsert(2, 2)',
  'class A { static x = 0 }',
])('%s is state', (code) => expect(moduleState(code)).toEqual(['x']))

test.each([
  'const x = processLocal(() => new Map()); const keep = () => x.set(1, 2)',
  'const x: readonly number[] = []',
  'const x = new Set([1]); const y = { size: 1 }',
  'const x = new WeakMap(); const keep = (key) => x.set(key, 1)',
  'function count() { let x = 0 }',
])('%s is none', (code) => expect(moduleState(code)).toEqual([]))
