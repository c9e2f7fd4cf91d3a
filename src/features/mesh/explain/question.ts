/** Parses a question from the endpoint's parameters or the command's flags. */
import { badRequest } from '../../../base/failure.ts'
import { serviceNameProblem } from '../ca/records.ts'
import type { Question, Request } from './facts.ts'

export interface ExplainArguments {
  readonly source: string | undefined
  readonly destination: string | undefined
  readonly method?: string | undefined
  readonly path?: string | undefined
  readonly header?: readonly string[] | undefined
}

/** The request's length is limited, because route and intention patterns are matched against all of it. */
const requestLengthMax = 4_096

/** Throws `api.bad-request`. The message prefixes `method`, `path` and `header` with `dash`. */
export function questionOf(asked: ExplainArguments, dash = ''): Question {
  const isRequest = [asked.method, asked.path, asked.header].some((each) => each !== undefined)
  return {
    source: serviceOf(asked, 'source'),
    destination: serviceOf(asked, 'destination'),
    request: isRequest ? requestOf(asked, dash) : undefined,
  }
}

function serviceOf(asked: ExplainArguments, end: 'source' | 'destination'): string {
  const name = asked[end] ?? ''
  if (name === '*')
    throw badRequest("* is not a service; use 'intention match' to list a service's intentions")
  if (serviceNameProblem(name) === undefined) return name
  throw badRequest(`${end}=${name.slice(0, 64)}: expected the name of a service`)
}

function requestOf({ method = 'GET', path = '/', header = [] }: ExplainArguments, dash: string): Request {
  const { length } = method + path + header.join('')
  if (length > requestLengthMax)
    throw badRequest(`method, path and headers may have ${requestLengthMax} characters, and have ${length}`)
  if (!/^[A-Za-z-]+$/.test(method)) throw badRequest(`${dash}method=${method}: expected a method such as GET`)
  const [plain = '', ...query] = path.split('?')
  if (!plain.startsWith('/')) throw badRequest(`${dash}path=${path}: expected a path that begins with /`)
  const headers = new Map<string, string>()
  for (const line of header) {
    const [, given, value = ''] = /^(:?[^:\s]+):(.*)$/.exec(line) ?? []
    if (!given) throw badRequest(`${dash}header=${line}: expected NAME:VALUE`)
    const name = given.toLowerCase()
    headers.set(name, headers.has(name) ? `${headers.get(name)},${value.trim()}` : value.trim())
  }
  return {
    method: method.toUpperCase(),
    path: plain,
    query: query.join('?'),
    headers: Object.fromEntries(headers),
  }
}
