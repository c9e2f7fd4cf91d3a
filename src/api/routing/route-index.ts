/** Finds routes by method and path. It imports no handler, so HTTP threads can use it. */
import { invariant } from '../../base/invariant.ts'
import type { ApiRequest } from '../../ports/request.ts'
import { isWriteMethod, type RouteFacts } from '../../ports/route.ts'
import type { Endpoint } from './route.ts'

/** For unknown paths and methods. Servers may be newer than this agent and know them. */
const unknown = (answeredBy: 'this-agent' | 'any-server', isWrite: boolean): RouteFacts => ({
  pattern: '',
  answeredBy,
  isWrite,
})
const unknownHere = [unknown('this-agent', false), unknown('this-agent', true)] as const
const unknownElsewhere = [unknown('any-server', false), unknown('any-server', true)] as const

interface Resource {
  readonly pattern: string
  readonly methods: ReadonlyMap<string, Endpoint>
}

export class RouteIndex {
  readonly all: readonly Endpoint[]
  readonly #resources = new Map<string, Resource>()
  /** By the first name below `/v1/`, longest pattern first. */
  readonly #areas: ReadonlyMap<string, readonly Resource[]>
  readonly #agentFolders: readonly string[]

  /** The agent itself handles unknown paths below `agentFolders`. */
  constructor(all: readonly Endpoint[], agentFolders: readonly string[]) {
    this.all = all
    this.#agentFolders = agentFolders
    for (const [pattern, ofPattern] of Map.groupBy(this.all, (route) => route.pattern)) {
      const methods = new Map(ofPattern.map((route) => [route.method as string, route]))
      invariant(methods.size === ofPattern.length, `two routes of ${pattern} have the same method`)
      this.#resources.set(pattern, { pattern, methods })
    }
    const longestFirst = [...this.#resources.values()].toSorted((a, b) => b.pattern.length - a.pattern.length)
    this.#areas = Map.groupBy(longestFirst, ({ pattern }) => areaOf(pattern))
  }

  routeOf(request: Pick<ApiRequest, 'method' | 'path'>): RouteFacts {
    const route = this.find(request)
    if (route) return route
    const { method, path } = request
    return (this.#isAboutAgent(path) ? unknownHere : unknownElsewhere)[isWriteMethod(method) ? 1 : 0]
  }

  /** Undefined if no route has this path and method. */
  find({ method, path }: Pick<ApiRequest, 'method' | 'path'>): Endpoint | undefined {
    return this.#search(path)?.methods.get(method)
  }

  /** The methods of a path, for the `Allow` header; undefined if there is no route. */
  methodsOf(path: string): readonly string[] | undefined {
    const resource = this.#search(path)
    return resource && [...resource.methods.keys()]
  }

  has(pattern: string): boolean {
    return this.#resources.has(pattern)
  }

  /** Also true if only the method is wrong, so that the error comes from the right place. */
  #isAboutAgent(path: string): boolean {
    const [route] = this.#search(path)?.methods.values() ?? []
    if (route) return route.answeredBy === 'this-agent'
    return this.#agentFolders.some((folder) => path.startsWith(folder))
  }

  /**
   * Finds the longest matching pattern. V8 adds every string that is looked up in a map to a table of its own, so looking up
   * the path, which has a new key each time, would cost more than comparing it with a few patterns.
   */
  #search(path: string): Resource | undefined {
    for (const resource of this.#areas.get(areaOf(path)) ?? []) {
      const { pattern } = resource
      if (path === pattern || (pattern.endsWith('/') && path.startsWith(pattern))) return resource
    }
    return undefined
  }
}

const root = '/v1/'

function areaOf(path: string): string {
  const end = path.indexOf('/', root.length)
  return path.slice(root.length, end < 0 ? undefined : end)
}
