/** Templates for JSON bodies, with Mustache variables and sections. A value can never break out of its string. Pure. */
import { parseJson } from '../../formats/json.ts'
import { nearest } from '../../formats/nearest.ts'
import { placeAt } from '../../formats/text.ts'

/** The variables of a template. The rows of a list also see the variables around it. */
export interface View {
  readonly [name: string]: string | number | boolean | readonly View[] | readonly string[] | Labels
}

type Labels = Readonly<Record<string, string>>

const isList = (value: View[string] | undefined): value is readonly View[] | readonly string[] =>
  Array.isArray(value)

/** A list of strings is joined into one, and `ServiceMeta.team` selects a label. Undefined for an unknown variable. */
function valueIn(view: View, name: string): View[string] | undefined {
  const [variable = '', key] = name.split(/\.(.+)/s)
  const value = Object.hasOwn(view, variable) ? view[variable] : undefined
  if (key === undefined)
    return isList(value) && typeof value[0] === 'string' ? (value as string[]).join() : value
  if (typeof value !== 'object' || isList(value)) return undefined
  return Object.hasOwn(value, key) ? value[key] : ''
}

type Part =
  | string
  | { readonly kind: 'value'; readonly name: string }
  | { readonly kind: '#' | '^'; readonly name: string; readonly parts: Template }

export type Template = readonly Part[]

interface OpenSection {
  readonly name: string
  readonly at: number
  readonly parts: Part[]
  /** An example of each variable that is visible here. */
  readonly scope: View
  readonly isInString: boolean
}

export const templateLengthMax = 16_384
const depthMax = 8

/**
 * Throws a `SyntaxError` with the position of the first mistake. `example` has every variable, and a row in each list.
 * It does not check the JSON around the tags; see `checkJson`.
 */
export function parseTemplate(source: string, example: View): Template {
  if (source.length > templateLengthMax)
    throw new SyntaxError(`it has ${source.length} characters, and may have ${templateLengthMax}`)
  const root: OpenSection = { name: '', at: 0, parts: [], scope: example, isInString: false }
  const open = [root]
  let [at, isInString] = [0, false]
  const fail = (problem: string, where = at): never => {
    throw new SyntaxError(`${placeAt(source, where)}: ${problem}`)
  }
  for (const token of source.match(/\{\{(?!\{)[^{}]*\}\}|\{\{(?!\{)|\\[^{]?|"|\{|[^"\\{]+/g) ?? []) {
    const section = open.at(-1) ?? root
    if (token === '{{') fail('this tag is not closed; write it as {{Name}}')
    if (token === '\\') fail('a backslash cannot precede a tag')
    if (token === '"') isInString = !isInString
    if (token.startsWith('{{')) takeTag(token, { open, section, at, isInString, fail })
    else section.parts.push(token)
    at += token.length
  }
  const last = open.at(-1) ?? root
  return last === root ? root.parts : fail(`the section ${last.name} has no {{/${last.name}}}`, last.at)
}

interface Position {
  readonly open: OpenSection[]
  readonly section: OpenSection
  readonly at: number
  readonly isInString: boolean
  fail(problem: string): never
}

function takeTag(tag: string, { open, section, at, isInString, fail }: Position): void {
  const content = tag.slice(2, -2).trim()
  const kind = /^[#^/]/.exec(content)?.[0] ?? ''
  const name = content.slice(kind.length).trim()
  if (kind === '/') {
    if (open.length === 1 || name !== section.name) fail(`${tag} closes no open section`)
    if (isInString !== section.isInString) fail(`the section ${name} has an odd number of quotes`)
    return void open.pop()
  }
  const { scope } = section
  const value = valueIn(scope, name)
  if (value === undefined) {
    const meant = nearest(name, Object.keys(scope))
    fail(
      `unknown variable ${tag}; ${meant ? `did you mean ${meant}?` : `the available variables are ${Object.keys(scope).join(', ')}`}`,
    )
  }
  if (typeof value === 'object' && !isList(value)) fail(`${name} has keys; write one as {{${name}.team}}`)
  if (kind === '#' || kind === '^') {
    if (open.length > depthMax) fail(`sections can be nested ${depthMax} deep`)
    const row = kind === '#' && isList(value) ? (value[0] as View) : undefined
    // The size of the body would grow with a power of the number of rows.
    if (row && open.some((outer) => outer.name === name)) fail(`${tag} cannot be nested inside itself`)
    const parts: Part[] = []
    section.parts.push({ kind, name, parts })
    return void open.push({ name, at, parts, scope: { ...scope, ...row }, isInString })
  }
  if (typeof value === 'object') fail(`${name} is a list; write {{#${name}}}…{{/${name}}}`)
  if (typeof value === 'string' && !isInString) fail(`${name} is a string; put it in quotes, as "${tag}"`)
  section.parts.push({ kind: 'value', name })
}

/** `escape` neutralizes the receiver's markup. JSON escaping is applied afterwards. */
export function render(template: Template, view: View, escape: (text: string) => string): string {
  const renderPart = (part: Part): string => {
    if (typeof part === 'string') return part
    const found = valueIn(view, part.name)
    const value = isList(found) && found.length === 0 ? '' : found
    if (part.kind === 'value')
      return typeof value === 'string'
        ? JSON.stringify(escape(value.toWellFormed())).slice(1, -1)
        : JSON.stringify(value)
    const rows = isList(value) ? (value as readonly View[]) : value ? [{}] : []
    if (part.kind === '^') return rows.length === 0 ? render(part.parts, view, escape) : ''
    return rows.map((row) => render(part.parts, { ...view, ...row }, escape)).join('')
  }
  return template.map(renderPart).join('')
}

/** Returns the value that the template yields for the view. Throws a `SyntaxError` that quotes the line if it is not JSON. */
export function checkJson(template: Template, view: View): unknown {
  const body = render(template, view, (text) => text)
  try {
    return parseJson(body)
  } catch (error) {
    const [, line = '1', column = '1', problem] = /^At (\d+):(\d+): (.*)/.exec((error as Error).message) ?? []
    const before = body.split('\n')[Number(line) - 1]?.slice(0, Number(column)).slice(-60).trim()
    throw new SyntaxError(`its result is not valid: ${problem}, at the end of: ${before}`, { cause: error })
  }
}
