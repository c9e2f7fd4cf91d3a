/**
 * Finds valid YAML 1.2 that SnakeYAML, Spring's parser, rejects. A running application only logs that, keeps
 * its old values and stays healthy, so `-verify` passes. Its next start fails.
 */
import { CST, Lexer } from 'yaml'
import { faultAt, type Fault } from '../problem.ts'

/** The `detail` of the fault. */
export type Rejected = 'tab' | 'tag' | 'control' | 'escape' | 'anchor' | 'unquoted' | 'nameless'

interface Token {
  readonly type: ReturnType<typeof CST.tokenType> | 'plain' | 'block'
  readonly source: string
  readonly offset: number
  readonly isInFlow: boolean
}

export function rejectedBySpring(text: string): Fault | undefined {
  const control = text.search(/(?![\t\n])[\p{Cc}\u2028\u2029\uFFFE\uFFFF]/u)
  if (control >= 0) return faultAt('not-for-spring', text, control, 'control')
  let previous: Token | undefined
  let [startsLine, hasExplicitNames] = [true, false]
  for (const token of tokensOf(text)) {
    const { type } = token
    hasExplicitNames ||= type === 'explicit-key-ind'
    const isNameless = type === 'map-value-ind' && startsLine && !hasExplicitNames
    if (type !== 'space') startsLine = type === 'newline' || type === 'block'
    const rejected = isNameless ? 'nameless' : rejectedIn(token, previous)
    if (rejected) return faultAt('not-for-spring', text, token.offset, rejected)
    previous = token
  }
  return undefined
}

const standardTag =
  /^!$|^(?:!!|!<tag:yaml\.org,2002:)(?:str|int|float|bool|null|binary|timestamp|seq|map|set|omap|pairs|merge)>?$/

function rejectedIn({ type, source, isInFlow }: Token, previous: Token | undefined): Rejected | undefined {
  if (type === 'space' && source.includes('\t') && previous?.type !== 'plain') return 'tab'
  if (type === 'plain' && /(?:^|\n) *\t/.test(source)) return 'tab'
  if (type === 'plain' && isInFlow && /^:|\?/.test(source)) return 'unquoted'
  if (type === 'tag' && !standardTag.test(source)) return 'tag'
  if (type === 'anchor' && /.[./*&:]/.test(source)) return 'anchor'
  if (type === 'double-quoted-scalar' && /\\[/\t]/.test(source.replaceAll('\\\\', ''))) return 'escape'
  return undefined
}

/** The lexer announces documents and unquoted scalars with marks that are not part of the text. */
function* tokensOf(text: string): Generator<Token> {
  let [offset, depth, isScalar, isBlock] = [0, 0, false, false]
  for (const source of new Lexer().lex(text)) {
    const type: Token['type'] = isScalar ? (isBlock ? 'block' : 'plain') : CST.tokenType(source)
    isScalar = type === 'scalar'
    if (isScalar || type === 'doc-mode') continue
    if (type === 'block-scalar-header' || type === 'block') isBlock = type !== 'block'
    if (type === 'flow-map-start' || type === 'flow-seq-start') depth++
    if (type === 'flow-map-end' || type === 'flow-seq-end') depth--
    yield { type, source, offset, isInFlow: depth > 0 }
    offset += source.length
  }
}
