/**
 * Evaluates templates such as `{{ GetPrivateIP }}` or `{{ GetAllInterfaces | include "name" "^eth" | attr "address" }}`
 * with the addresses of the host. Supports the subset of Go's templates that addresses need. Pure.
 */
import type { Host } from './host.ts'
import { networkOf } from './network.ts'
import { isList, isTrue, type Value } from './template-functions.ts'
import { evaluate, variable, type Scope } from './template-pipeline.ts'

interface Block {
  readonly keyword: string
  readonly action: string
  readonly body: Part[]
  readonly otherwise: Part[]
}
type Part = string | { readonly action: string } | Block

const depthMax = 32
/** Nested loops multiply the work and the output. */
const charactersMax = 1_000_000

/** What one action, block or literal text at the top level of a template expands to. */
export interface Expansion {
  readonly text: string
  /** The actions and blocks in it that should have selected something, as they were written. */
  readonly emptyParts: readonly string[]
}

/** Sees only `addresses`. Throws an error with an explanation if the template is invalid. */
export function expand(template: string, { addresses, defaultRoute }: Host): readonly Expansion[] {
  const all = addresses.map(({ on, ip, bits, mtu, flags = ['up'] }) => ({
    ...networkOf(ip, bits),
    name: on,
    flags,
    mtu,
    isDefault: on === defaultRoute,
  }))
  const scope = { all, dot: all, variables: new Map([['$', { value: all }]]) }
  const renderer = new Renderer()
  return parse(template).map((part) => renderer.expand(part, scope))
}

function parse(template: string): readonly Part[] {
  const pieces = template
    .replaceAll(/\s*\{\{-\s|\s-\}\}\s*/g, (mark) => (mark.includes('{{') ? '{{' : '}}'))
    .split(/\{\{(.*?)\}\}/s)
  const root: Part[] = []
  const open: { block: Block; parts: Part[] }[] = []
  for (const [at, piece] of pieces.entries()) {
    const inner = open.at(-1)
    const parts = inner?.parts ?? root
    const [, isElse, keyword, action = ''] = /^\s*(else\b\s*)?(?:(if|with|range)\b)?(.*)$/s.exec(piece) ?? []
    const block = keyword === undefined ? undefined : { keyword, action, body: [], otherwise: [] }
    if (at % 2 === 0) parts.push(piece)
    else if (piece.trim() === 'end') {
      if (!open.pop()) throw new Error('{{ end }} needs an if, with or range before it')
    } else if (isElse) {
      if (!inner || parts !== inner.block.body || (!block && action))
        throw new Error(`{{${piece}}} is misplaced; expected {{ if … }} … {{ else }} … {{ end }}`)
      inner.parts = inner.block.otherwise
      if (!block) continue
      // `else if` shares the `end` of its block.
      inner.parts.push(block)
      Object.assign(inner, { block, parts: block.body })
    } else if (block) {
      parts.push(block)
      if (open.push({ block, parts: block.body }) > depthMax)
        throw new Error(`at most ${depthMax} blocks may be nested`)
    } else if (!/^\/\*.*\*\/$/s.test(piece)) parts.push({ action: piece })
  }
  if (open[0]) throw new Error(`{{ ${open[0].block.keyword} }} lacks its {{ end }}`)
  return root
}

const assignment = /^\s*(?:(\$\w+)\s*,\s*)?(\$\w+)\s*(:?=)/

/** False for a block that only assigns variables or holds literal text. */
function printsValue(part: Part): boolean {
  if (typeof part === 'string') return false
  return 'keyword' in part
    ? [...part.body, ...part.otherwise].some(printsValue)
    : !assignment.test(part.action)
}

/** Evaluates `PIPELINE`, `$a := PIPELINE`, `$a = PIPELINE` or `$index, $a := PIPELINE`. */
function run(
  action: string,
  scope: Scope,
): { value: Value; name: string | undefined; index: string | undefined } {
  const [head = '', index, name, operator] = assignment.exec(action) ?? []
  const value = evaluate(action.slice(head.length), scope)
  if (name && operator === '=') variable(name, scope).value = value
  else if (name) scope.variables.set(name, { value })
  return { value, name, index }
}

const within = (scope: Scope, dot = scope.dot): Scope => ({
  ...scope,
  dot,
  variables: new Map(scope.variables),
})

class Renderer {
  #characters = 0
  #emptyActions = new Set<string>()

  expand(part: Part, scope: Scope): Expansion {
    this.#emptyActions = new Set()
    const text = this.#part(part, scope)
    const isEmptyBlock = typeof part !== 'string' && 'keyword' in part && printsValue(part) && !text.trim()
    if (isEmptyBlock) return { text, emptyParts: [`{{ ${part.keyword} ${part.action.trim()} }}…{{ end }}`] }
    return { text, emptyParts: [...this.#emptyActions] }
  }

  #render(parts: readonly Part[], scope: Scope): string {
    return parts.map((part) => this.#part(part, scope)).join('')
  }

  #part(part: Part, scope: Scope): string {
    this.#count(typeof part === 'string' ? part : part.action)
    if (typeof part === 'string') return part
    if ('keyword' in part) return this.#block(part, within(scope))
    const { value, name } = run(part.action, scope)
    if (typeof value === 'string') this.#count(value)
    if (name) return ''
    if (value === '') this.#emptyActions.add(`{{ ${part.action.trim()} }}`)
    if (typeof value !== 'object') return String(value)
    throw new Error('the result must be converted with attr or join, such as | attr "address"')
  }

  #block({ keyword, action, body, otherwise }: Block, scope: Scope): string {
    const { value, name, index } = run(action, scope)
    if (!isTrue(value)) return this.#render(otherwise, scope)
    if (keyword !== 'range') return this.#render(body, keyword === 'with' ? within(scope, value) : scope)
    if (!isList(value)) throw new Error('range needs a list such as GetAllInterfaces')
    const rounds = value.map((address, at) => {
      if (name) variable(name, scope).value = address
      if (index) scope.variables.set(index, { value: at })
      return this.#render(body, within(scope, address))
    })
    return rounds.join('')
  }

  #count(text: string): void {
    this.#characters += text.length + 1
    if (this.#characters > charactersMax)
      throw new Error(`it expands to more than ${charactersMax} characters; use fewer nested ranges`)
  }
}
