/** Divides the samples of `perf` among the parts of a server. */

export const parts = [
  'HTTP',
  'Routing, validation',
  'Link between agents',
  'gRPC, HTTP/2',
  'Raft',
  'Log on disk',
  'State, encoding of entries',
  'Event loop, sockets',
  'Garbage collection',
  'Compiler',
] as const
export type Part = (typeof parts)[number]

/** What V8 does for all parts. */
const shared: readonly (readonly [RegExp, Part])[] = [
  [/Scaveng|CollectGarbage|Marking|MarkCompact|Sweep/, 'Garbage collection'],
  [/Compil/, 'Compiler'],
]
/** The first function, from the inside, that one of these patterns matches decides. */
const owners: readonly (readonly [RegExp, Part])[] = [
  [/\/src\/api\/http\//, 'HTTP'],
  [/\/src\/agent\/link\//, 'Link between agents'],
  [/\/src\/raft\/store\/|uv__fs_work/, 'Log on disk'],
  [/\/src\/(raft\/transport|rpc)\/|\/@grpc\/|\/protobufjs\//, 'gRPC, HTTP/2'],
  [/\/src\/raft\/(core|driver)\//, 'Raft'],
  [/\/src\/state\//, 'State, encoding of entries'],
  [/\/src\/(agent|api|consul-json|features|records|server)\//, 'Routing, validation'],
]
/** For what Node.js does before it calls others. */
const libraries: readonly (readonly [RegExp, Part])[] = [
  [/http2/, 'gRPC, HTTP/2'],
  [/http/, 'HTTP'],
]

function partOf(stack: readonly string[]): Part {
  for (const [pattern, part] of shared) if (stack.some((name) => pattern.test(name))) return part
  for (const patterns of [owners, libraries]) {
    for (const name of stack) {
      const owner = patterns.find(([pattern]) => pattern.test(name))
      if (owner) return owner[1]
    }
  }
  return 'Event loop, sockets'
}

const inKernel = /entry_SYSCALL|el0_svc|asm_sysvec|asm_exc/
/** Parts of V8 that work for the JavaScript function that called them. */
const helper = /Builtins_|v8::/

function isOwn(stack: readonly string[]): boolean {
  const working = stack.find((name) => !helper.test(name)) ?? ''
  return working.includes('/src/') && !working.includes('/node_modules/')
}

export interface Shares {
  readonly samples: number
  readonly of: ReadonlyMap<Part | 'own' | 'kernel', number>
}

/** Each stack has the innermost function first. */
export function sharesOf(stacks: readonly (readonly string[])[]): Shares {
  const of = new Map<Part | 'own' | 'kernel', number>()
  const count = (what: Part | 'own' | 'kernel'): void => {
    of.set(what, (of.get(what) ?? 0) + 1 / stacks.length)
  }
  for (const stack of stacks) {
    count(partOf(stack))
    if (stack.some((name) => inKernel.test(name))) count('kernel')
    else if (isOwn(stack)) count('own')
  }
  return { samples: stacks.length, of }
}
