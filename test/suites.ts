/** Which test files there are, and how they share the machine. `scripts/test.ts` and `vitest.config.ts` read this. */
// An editor may start Vitest with an older Node.js, on which a named import from node:fs would fail before this check.
import '../bin/check-node.mjs'
import fs from 'node:fs'
import { join } from 'node:path'

const { globSync, readFileSync } = fs

const root = join(import.meta.dirname, '..')
/** `NAME.full.test.ts` is in the same suite as `NAME.test.ts`, but runs only with `--full`. */
const filesOf = (pattern: string): string[] =>
  globSync(`test/${pattern}{,.full}.test.ts`, { cwd: root }).toSorted()
const without = (all: readonly string[], some: readonly string[]): string[] =>
  all.filter((file) => !some.includes(file))

/** Most of their time goes to the compilers of Go and Java. */
const languages = filesOf(
  'interop/{examples,generated-client,openapi-generator,spring,spring-keys,cluster-services}',
)
const patroni = filesOf('interop/patroni')

/** Suites that start agents or other programs. */
const processSuites = {
  e2e: filesOf('e2e/**/*'),
  releases: filesOf('releases/**/*'),
  compat: filesOf('compat/**/*'),
  interop: without(filesOf('interop/**/*'), [...languages, ...patroni]),
  languages,
  patroni,
  browser: filesOf('browser/**/*'),
  containers: filesOf('containers/**/*'),
  install: filesOf('install/**/*'),
  kubernetes: filesOf('kubernetes/*'),
  chaos: filesOf('chaos/**/*'),
  rehearsal: filesOf('rehearsal/**/*'),
  model: without(filesOf('model/**/*'), filesOf('model/deep')),
  'model-deep': filesOf('model/deep'),
}
const processFiles = Object.values(processSuites).flat()
const inProcessFiles = without(filesOf('**/*'), processFiles)

const sim = without(filesOf('sim/**/*'), filesOf('sim/deep'))
const clusterSim = filesOf('cluster-sim/{*,host/agents}')
const clusterSimDeep = filesOf('cluster-sim/{deep,deep-procedures,mutations}')
const deep = [
  ...filesOf('sim/deep'),
  ...filesOf('raft/crash/**/*'),
  ...filesOf('gossip/driver/keyring-crash'),
  ...filesOf('mutations/**/*'),
  ...filesOf('regular-expressions/*'),
  ...filesOf('{fuzz/fuzz,state/usage/calibration}'),
  ...filesOf('{raft/store/{segmented-log,level-log},config/any-file,cli/migrate/copy,gossip/core/scale}'),
  ...filesOf(
    '{skips,cli/bundle,raft/store/snapshot-files,dns/{hostile,answer/composer},gossip/core/network}',
  ),
  ...filesOf('state/{model,snapshot-blocks,long-services,long-lists,catalog/large-nodes}'),
  ...filesOf('features/{protection/properties,cache/same-answers,overrides/room,mesh/catalog/any-mesh}'),
]

export const suites: Readonly<Record<string, readonly string[]>> = {
  unit: without(inProcessFiles, [...sim, ...clusterSim, ...deep]),
  sim,
  smoke: [
    ...filesOf('e2e/{tour,majority,access-control,configuration,bad-input,mesh/example}'),
    // It notices a field that a response has and the API description lacks.
    ...filesOf('compat/reference'),
  ],
  deep,
  'cluster-sim': without(clusterSim, clusterSimDeep),
  'cluster-sim-deep': clusterSimDeep,
  ...processSuites,
}

/** What `npm test` runs. */
export const quickSuites: readonly string[] = ['unit', 'sim', 'smoke']

/** What only `.ci/run --full` runs, before a release. Keep this list short. */
export const prereleaseSuites: readonly string[] = [
  'install',
  'kubernetes',
  'languages',
  'patroni',
  'rehearsal',
  'model-deep',
  'cluster-sim-deep',
]

const filesIn = (names: readonly string[]): string[] => names.flatMap((name) => suites[name] ?? [])

/** What CI runs after `npm test`. */
export const rest = without(Object.values(suites).flat(), filesIn([...quickSuites, ...prereleaseSuites]))

/** The shares of `.ci/run PART`. `core` has the smallest, because it also runs `npm test`. */
export const restParts = {
  core: without(rest, processFiles),
  e2e: rest.filter((file) => processSuites.e2e.includes(file)),
  integration: without(rest, [...inProcessFiles, ...processSuites.e2e]),
}

/** These keep the processors busy, which would cause elections and failed hosts in the tests beside them. */
const heavy = [
  ...filesOf('e2e/{sdk-traffic,far-apart}'),
  ...filesOf('interop/migrate'),
  ...processSuites.rehearsal,
  ...processSuites.kubernetes,
]

/**
 * Mocks, timers, the heap and the environment belong to the process, and the hooks of `loading.ts` to its first importer. Reading a
 * variable with a default, such as a seed, changes nothing.
 */
const changesProcess = /\bvi\.|\bprocess\.(?:chdir|env\b(?!\['\w+'\] \?\? ))|--expose-gc|\/loading\.ts'/
const mocksModules = /\bvi\.(?:mock|doMock)\(/
const matching = (pattern: RegExp): string[] =>
  inProcessFiles.filter((file) => pattern.test(readFileSync(join(root, file), 'utf8')))
/** An RPC server of an earlier file would widen the HTTP/2 windows of the whole process. */
const needOwnProcess = filesOf('features/peering/transport')
const [isolated, mocking] = [[...matching(changesProcess), ...needOwnProcess], matching(mocksModules)]

/** The projects of vitest. */
export const groups = {
  unit: without(inProcessFiles, isolated),
  isolated: without(isolated, mocking),
  mocking,
  shared: without(processFiles, [...heavy, ...processSuites.browser]),
  // Chromium aborts its requests when a network interface comes or goes, as those of Docker do.
  browser: processSuites.browser,
  heavy,
}
