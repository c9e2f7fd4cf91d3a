/** Taste as tests: who may import whom, how long things may be, what must not be there. */
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import { expect, test } from 'vitest'
import { ruleLevels } from '../src/state/rule-levels.ts'

const root = join(import.meta.dirname, '..')
const sources = globSync('src/**/*.ts', { cwd: root }).toSorted()
const read = (file: string): string => readFileSync(join(root, file), 'utf8')

const cores = ['src/access/', 'src/consul-json/', 'src/ports/', 'src/state/']
const hosts = [
  ...cores,
  'src/cloud/',
  'src/config/',
  'src/follow/',
  'src/gossip/index.ts',
  'src/rpc/',
  'src/watch/',
]
const servers = [...hosts, 'src/agent/', 'src/consul-rpc/index.ts', 'src/raft/index.ts']
/** Everything that a feature may build on. None of it knows a feature. */
const belowFeatures = [
  ...servers,
  'src/api/',
  'src/archive/',
  'src/consul-rpc/',
  'src/dns/',
  'src/namespaces/',
  'src/server/',
]

/** Each of these imports only those before it. */
const foundations = ['src/base/', 'src/formats/', 'src/system/', 'src/net/', 'src/domain/']

/** The longest matching folder counts. An area may import itself, the foundations, `gen`, `records` and what is listed. */
const map: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(foundations.map((folder, at) => [folder, foundations.slice(0, at)])),
  'src/gen/': [],
  'src/records/': [],
  'src/state/': [],
  'src/key-plan/': [],
  'src/ports/': ['src/state/'],
  'src/follow/': ['src/ports/', 'src/state/topics.ts'],
  'src/consul-json/': ['src/ports/', 'src/state/'],
  'src/access/': ['src/ports/', 'src/state/access.ts'],
  'src/archive/': cores,
  'src/rpc/': ['src/ports/tls.ts'],
  'src/consul-rpc/': ['src/follow/', 'src/ports/', 'src/rpc/'],
  'src/raft/core/': [],
  'src/raft/': ['src/rpc/'],
  'src/gossip/core/': ['src/gossip/wire/', 'src/gossip/ports.ts'],
  'src/gossip/wire/': [],
  'src/gossip/': [],
  // Services in files are written as in requests.
  'src/config/': [
    'src/consul-json/',
    'src/gossip/core/timing.ts',
    'src/ports/',
    'src/rpc/agent-name.ts',
    'src/rpc/tls-options.ts',
    'src/state/records.ts',
  ],
  'src/cloud/': ['src/config/clouds.ts'],
  'src/log/': ['src/config/log.ts'],
  'src/watch/': ['src/follow/', 'src/ports/', 'src/config/watches.ts'],
  'src/api/': [
    ...cores,
    'src/archive/',
    'src/config/config.ts',
    'src/rpc/handshake-queue.ts',
    'src/rpc/refusals.ts',
    'src/rpc/tls-options.ts',
  ],
  'src/dns/': ['src/consul-json/', 'src/follow/', 'src/ports/', 'src/state/', 'src/config/dns.ts'],
  'src/agent/': hosts,
  'src/server/': servers,
  // It runs the parts of an agent once more for each namespace.
  'src/namespaces/': belowFeatures,
  'src/namespaces/access/': [...cores, 'src/api/'],
  'src/features/': belowFeatures,
  'src/boot/': [...belowFeatures, 'src/features/', 'src/log/'],
  'src/cli/': [
    'src/access/',
    'src/cloud/',
    'src/api/client/',
    'src/api/filter/',
    'src/archive/',
    'src/boot/start.ts',
    'src/boot/host-wait.ts',
    'src/boot/identity.ts',
    'src/boot/server-role.ts',
    'src/config/',
    'src/features/',
    'src/follow/',
    'src/key-plan/',
    'src/log/',
    'src/ports/request.ts',
    'src/ports/route.ts',
    'src/rpc/certificate.ts',
    'src/watch/',
  ],
  // Compares the records of two clusters, and reads them as requests would be read.
  'src/cli/migrate/': [...cores, 'src/archive/', 'src/cli/', 'src/config/', 'src/features/'],
  // What programs import.
  'src/index.ts': ['src/embedded.ts'],
  'src/embedded.ts': ['src/'],
}
/** A feature imports only those listed for it, and each of these stands above it. */
const featureMap: Readonly<Record<string, readonly string[]>> = {
  cache: ['acl', 'overrides'],
  history: ['mesh', 'overrides'],
  'catalog-metrics': ['history'],
  notifications: ['history'],
  peering: ['mesh'],
  enrolment: ['acl'],
  'web-ui': ['history', 'notifications', 'peering'],
  queries: ['mesh', 'peering'],
  kubernetes: ['mesh'],
  consumers: ['history', 'mesh', 'peering', 'queries'],
  namespaces: ['peering'],
}
/** A folder of the mesh imports only those before it, and the files beside the folders. */
const meshOrder = [
  'entries',
  'ca',
  'chain',
  'catalog',
  'api-gateway',
  'writes',
  'intentions',
  'config-api',
  'mesh-gateways',
  'sidecars',
  'watch',
  'proxy',
  'envoy',
  'grpc',
  'xds',
  'explain',
]
const pure = [
  'src/key-plan/',
  'src/records/',
  'src/base/',
  'src/formats/',
  'src/domain/',
  'src/archive/consul/',
  'src/ports/',
  'src/raft/core/',
  'src/agent/local/sync/core/',
  'src/gossip/core/',
  'src/gossip/wire/',
  'src/state/',
  'src/access/',
  'src/dns/answer/',
]

function areaOf(file: string): string {
  const areas = Object.keys(map).filter((area) => file.startsWith(area))
  return areas.toSorted((a, b) => b.length - a.length)[0] ?? 'nowhere'
}

function importsOf(file: string): string[] {
  const found = read(file).matchAll(/(?:from|import) ?\(?'([^']+)'/g)
  return [...found].map(([, target = '']) =>
    target.startsWith('.') ? normalize(join(dirname(file), target)) : target,
  )
}

test('imports follow the map', () => {
  expect(sources.length).toBeGreaterThan(80)
  const wrong = sources.flatMap((file) => {
    const area = areaOf(file)
    const own = foundations.includes(area) ? [area] : [area, ...foundations, 'src/gen/', 'src/records/']
    const allowed = [...own, ...(map[area] ?? [])]
    return importsOf(file)
      .filter((target) => target.startsWith('src/') && !allowed.some((folder) => target.startsWith(folder)))
      .map((target) => `${file} must not import ${target}`)
  })
  expect(wrong).toEqual([])
})

/** The imports among the files below `folder`, each with the subfolders of both ends; undefined for a file in `folder` itself. */
function importsWithin(folder: string) {
  const partOf = (file: string): string | undefined => /^([^/]+)\//.exec(file.slice(folder.length))?.[1]
  const isWithin = (file: string): boolean => file.startsWith(folder)
  return sources.filter(isWithin).flatMap((file) =>
    importsOf(file)
      .filter(isWithin)
      .map((target) => ({ file, target, from: partOf(file), to: partOf(target) })),
  )
}

test('imports between features follow their map, which has no cycle', () => {
  const names = Object.keys(featureMap)
  const upwards = names.filter((name, at) => featureMap[name]?.some((used) => names.indexOf(used) >= at))
  expect(upwards).toEqual([])
  const imports = importsWithin('src/features/').filter(({ file }) => file !== 'src/features/features.ts')
  const between = imports.filter(
    ({ from, to, target }) => from !== to && target !== 'src/features/feature.ts',
  )
  expect(between.length).toBeGreaterThan(10)
  const wrong = between.filter(({ from = '', to = '' }) => !featureMap[from]?.includes(to))
  expect(wrong.map(({ file, target }) => `${file} must not import ${target}`)).toEqual([])
})

test('imports between the folders of the mesh follow their order', () => {
  const folders = globSync('*/*.ts', { cwd: join(root, 'src/features/mesh') }).map((file) => dirname(file))
  expect(new Set(folders)).toEqual(new Set(meshOrder))
  const rank = (file: string, folder = ''): number =>
    file === 'src/features/mesh/feature.ts' ? meshOrder.length : meshOrder.indexOf(folder)
  const imports = importsWithin('src/features/mesh/')
  const wrong = imports.filter(({ file, target, from, to }) => rank(file, from) < rank(target, to))
  expect(wrong.map(({ file, target }) => `${file} must not import ${target}`)).toEqual([])
})

test('src/ takes only types from the generated API, and three files from the SDK', () => {
  const shared = ['gen/api.ts', 'locks/lease.ts', 'transport/namespace.ts', 'transport/request.ts']
  const used = new Set(sources.flatMap(importsOf).filter((target) => target.startsWith('sdk/')))
  expect(used).toEqual(new Set(shared.map((file) => `sdk/src/${file}`)))
  const callers = [...sources, ...globSync(['sdk/src/**/*.ts', 'ui/**/*.{ts,tsx}'], { cwd: root })]
  const loads = /^(?:import|export) (?!type )[^']* from '[^']*\/gen\/api\.ts'/m
  expect(callers.filter((file) => loads.test(read(file)))).toEqual([])
  expect(importsOf('sdk/src/transport/request.ts')).toEqual(['sdk/src/gen/api.ts'])
})

test('requests name a described route, and do not build its path', () => {
  const handmade =
    /(?:'(?:GET|PUT|POST|DELETE)',\s*|\b(?:path|target): )[`']\/v1\/(?!internal\/|client-certificate)/
  /** The tables that translate Consul's RPC pass paths and JSON on without reading them. */
  const isTable = (file: string): boolean => /^src\/consul-rpc\/|\/consul[-/]methods\.ts$/.test(file)
  const files = [...sources, ...globSync('sdk/src/**/*.ts', { cwd: root })].filter((file) => !isTable(file))
  expect(
    files.filter((file) => handmade.test(read(file))),
    "write api.call('GET /v1/…', { path, query }) in a command, apiCall(…) in an agent, or urlOf(…) for a target",
  ).toEqual([])
})

test('the SDK is a package of its own, and needs gRPC only where it offers it', () => {
  const files = globSync('sdk/src/**/*.ts', { cwd: root })
  expect(files.length).toBeGreaterThan(30)
  const wrong = files.flatMap((file) => {
    const allowed = file.startsWith('sdk/src/grpc/')
      ? /^(node:|sdk\/src\/|@grpc\/grpc-js$)/
      : /^(node:|sdk\/src\/(?!grpc\/))/
    return importsOf(file)
      .filter((target) => !allowed.test(target))
      .map((target) => `${file} must not import ${target}`)
  })
  expect(wrong).toEqual([])
  const versionOf = (file: string): unknown => (JSON.parse(read(file)) as { version: unknown }).version
  expect(versionOf('sdk/package.json')).toBe(versionOf('package.json'))
})

test('the web UI imports only key plans and rules for names from src/, which need nothing of Node.js and load parsers lazily', () => {
  const isShared = (file: string): boolean =>
    file.startsWith('src/key-plan/') || ['src/domain/namespace.ts', 'src/formats/printable.ts'].includes(file)
  const fromUi = globSync('ui/**/*.{ts,tsx}', { cwd: root }).flatMap(importsOf)
  expect(fromUi.filter((target) => target.startsWith('src/') && !isShared(target))).toEqual([])
  const used = new Set(sources.filter(isShared))
  for (const file of used)
    for (const target of importsOf(file)) if (target.startsWith('src/')) used.add(target)
  const wrong = /'node:|\bBuffer\b|\bprocess\.|from '(?:\.\/(?:json|yaml)\.ts|smol-toml|@rgrove)/
  expect([...used].filter((file) => wrong.test(read(file)))).toEqual([])
})

function cyclesIn(imports: ReadonlyMap<string, readonly string[]>): string[] {
  const done = new Set<string>()
  const cycles: string[] = []
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' > '))
    if (done.has(file) || path.includes(file)) return
    for (const target of imports.get(file) ?? []) visit(target, [...path, file])
    done.add(file)
  }
  for (const file of imports.keys()) visit(file, [])
  return cycles
}

test('no file imports itself through others, except for types', () => {
  const values = new Map(
    sources.map((file) => {
      const found = read(file).matchAll(/^(?:import|export) (?!type )(?:[^'"]*? from )?'(\.[^']+)'/gm)
      const names = [...found]
        .filter(([text]) => !/^\w+ \{(?:\s*type \w+(?: as \w+)?,?)+\s*\}/.test(text))
        .map(([, target = '']) => normalize(join(dirname(file), target)))
      return [file, names] as const
    }),
  )
  expect(cyclesIn(values)).toEqual([])
})

test('the files of peering form no cycle, not even through types or lazy imports', () => {
  const files = sources.filter((file) => file.startsWith('src/features/peering/'))
  const imports = new Map(files.map((file) => [file, importsOf(file)]))
  expect(imports.get('src/features/peering/link/hub.ts')).toContain('src/features/peering/link/acceptor.ts')
  expect(cyclesIn(imports)).toEqual([])
})

test('no cycle of imports crosses a folder, not even through types or lazy imports', () => {
  // The tables, commands and queries of the state describe each other, so they count as one folder.
  const folderOf = (file: string): string => (file.startsWith('src/state/') ? 'src/state' : dirname(file))
  const imports = new Map(sources.map((file) => [file, importsOf(file)]))
  const reachedFrom = (start: string): Set<string> => {
    const reached = new Set(imports.get(start))
    for (const file of reached) for (const target of imports.get(file) ?? []) reached.add(target)
    return reached
  }
  const reached = new Map(sources.map((file) => [file, reachedFrom(file)]))
  const wrong = sources.flatMap((file) =>
    (imports.get(file) ?? [])
      .filter((target) => folderOf(target) !== folderOf(file) && reached.get(target)?.has(file))
      .map((target) => `${file} imports ${target}, which leads back to it`),
  )
  expect(wrong).toEqual([])
})

test('pure folders import neither the system nor the network, and nothing from node: but types and a checksum', () => {
  const impure = ['src/base/steps.ts', 'src/base/version.ts']
  const files = sources.filter((file) => pure.some((folder) => file.startsWith(folder)))
  expect(files.length).toBeGreaterThan(30)
  const outside = /^import (?!type|\{ crc32 \})[^']* from '(?:node:|(?:\.\.\/)+(?:system|net)\/)/m
  expect(files.filter((file) => outside.test(read(file)))).toEqual(impure)
})

test('levels below the floor come from the table of rules, which only the state and the features use', () => {
  const others = sources.filter((file) => !/domain\/format-level|state\/rule-levels/.test(file))
  const literal = /\b(?:level|\w+Level)(?::| =| [<>]=?| ===) [2-9]\b/
  expect(others.filter((file) => literal.test(read(file)))).toEqual([])
  const users = others.filter((file) => read(file).includes('/rule-levels.ts'))
  expect(users.filter((file) => !/^src\/(?:state|features)\//.test(file))).toEqual([])
  const used = users.flatMap((file) =>
    [...read(file).matchAll(/\bruleLevels\.(\w+)/g)].map(([, name]) => name),
  )
  expect(new Set(used)).toEqual(new Set(Object.keys(ruleLevels)))
})

test('nothing that an agent loads at startup imports the libraries for ASN.1 or tar', () => {
  const isRoot = /^src\/(?:boot\/[^/]*|features\/.*\/(?:feature|server|tables))\.ts$/
  const loaded = new Set(sources.filter((file) => isRoot.test(file)))
  const importers: string[] = []
  for (const file of loaded) {
    for (const [, target = ''] of read(file).matchAll(
      /^(?:import|export) (?!type )[^'=(]*from '([^']+)'/gm,
    )) {
      if (target.startsWith('.')) loaded.add(normalize(join(dirname(file), target)))
      else if (/^@peculiar\/|^tar-stream/.test(target)) importers.push(file)
    }
  }
  expect(importers).toEqual([])
})

test('only one folder uses private or experimental parts of Node.js', () => {
  const isPrivate =
    /\b(?:_handle|_parent|_sharedCreds|httpAllowHalfOpen|getOwnPropertySymbols|kOn[A-Z]\w+:|process\.binding)|\._(?:final|destroy)\b|'node:ffi'/
  const folders = sources.filter((file) => isPrivate.test(read(file))).map((file) => dirname(file))
  expect([...new Set(folders)]).toEqual(['src/system/node-internals'])
})

/** Each of these has one implementation. `except` names the files that have a reason to differ. */
const retiredIdioms: readonly { idiom: RegExp; use: string; except: readonly string[] }[] = [
  {
    idiom: /new AbortController\(/,
    use: 'a Cancellation and its signal',
    except: ['src/base/cancellation.ts', 'src/cli/'],
  },
  { idiom: /onCancel\(\(\) => [\w.#]+\.abort\(/, use: 'the signal of the Cancellation', except: [] },
  {
    idiom: /\b(?:logged|warned)AtMs\b|\bquietMs = 60_000/,
    use: 'a LogThrottle',
    // It repeats a lasting condition, and must never omit one.
    except: ['src/agent/telemetry/conditions.ts'],
  },
  { idiom: /[`}] and \$\{[^}]+\} more`/, use: 'listSome or andMore', except: ['src/base/list-some.ts'] },
  { idiom: /utf-16[bl]e|looksLikeUtf16|0xfe\b.*0xff\b/, use: 'decodeText', except: [] },
  {
    idiom: /\b(?:request|registry)\.namespace(?: [!=]== undefined| \?\? | && | \? )/,
    use: 'a comparison with defaultNamespace',
    except: [],
  },
  {
    idiom: /@aws-sdk\/credential-provider(?:s|-node|-ini)'/,
    use: 'credentialsFor, which never moves on to another identity',
    except: [],
  },
]

test.each(retiredIdioms)('instead of $idiom, use $use', ({ idiom, except }) => {
  const others = sources.filter((file) => !except.some((path) => file.startsWith(path)))
  expect(others.filter((file) => idiom.test(read(file)))).toEqual([])
})

test('files have at most 500 lines, and folders have a clear purpose', () => {
  const files = execFileSync('git', ['ls-files', '*.ts', '*.mjs', ':!sdk/src/gen/api.ts'], {
    cwd: root,
    encoding: 'utf8',
  })
    .trim()
    .split('\n')
  expect(files.length).toBeGreaterThan(100)
  expect(files.filter((file) => read(file).split('\n').length > 501)).toEqual([])
  expect(files.filter((file) => /(^|\/)(utils?|common|helpers?|misc)(\/|\.)/.test(file))).toEqual([])
})

test('every source file is reached from an entry point', () => {
  const reached = new Set<string>()
  const visit = (file: string): void => {
    if (reached.has(file) || !file.endsWith('.ts')) return
    reached.add(file)
    for (const target of importsOf(file)) if (target.startsWith('src/')) visit(target)
  }
  visit('src/cli/main.ts')
  visit('src/index.ts')
  expect(sources.filter((file) => !reached.has(file))).toEqual([])
})

test('the exit loads no module, because an upgrade may have removed it', () => {
  expect(read('src/cli/main.ts').split('await runCommandLine(')[1]).not.toMatch('import(')
})

test('the changelog has a heading for every release, and one for the version in the making', () => {
  const captured = (file: string, pattern: RegExp): string[] =>
    [...read(file).matchAll(pattern)].map(([, text = '']) => text)
  const { version } = JSON.parse(read('package.json')) as { version: string }
  const released = captured('scripts/get-release.sh', /^ +([\d.]+)\) commit=/gm).toReversed()
  const headings = captured('CHANGELOG.md', /^## (\S+)/gm)
  const newest = headings.slice(0, headings.length - released.length)
  expect(headings.slice(newest.length)).toEqual(released)
  // A release may have its heading before its commit is known, and needs no empty block above it.
  const upcoming = released.includes(version) ? [[]] : [[version], ['Unreleased', version]]
  expect([['Unreleased'], ...upcoming]).toContainEqual(newest)
})

test('only the route table looks at the paths of API requests', () => {
  /** Targets of requests may be written anywhere; to compare a path with one is to know an endpoint. */
  const comparisons = [
    /\\\/v1\\?\//,
    /(?:[!=]==|\b(?:startsWith|endsWith|includes|indexOf|has|match|replace|test)\(|\bcase) ?[`'"]\/v1\//,
    /new (?:Set|Map|RegExp)\([^)]*\/v1\//,
    /\bpath\.(?:startsWith|endsWith|match|search)\(/,
    /\w\.(?:test|exec)\((?:\w+\.)*path\)/,
  ]
  const table = ['src/api/routing/route-index.ts', 'src/api/routing/classify.ts']
  /** They have other paths: those of files, and of the web page. */
  const others = ['src/api/http/http-rules.ts', 'src/api/http/ui-files.ts']
  const files = sources.filter((file) => /^src\/(agent|api|dns|features|server)\/|^src\/boot/.test(file))
  const wrong = files
    .filter((file) => !table.includes(file) && !others.some((other) => file.startsWith(other)))
    .filter((file) => comparisons.some((comparison) => comparison.test(read(file))))
  expect(wrong).toEqual([])
})

test('property tests have a seed, so that they fail every time or never', () => {
  const files = globSync('test/**/*.test.ts', { cwd: root }).filter((file) =>
    /\bfc\.assert\(/.test(read(file)),
  )
  expect(files.length).toBeGreaterThan(20)
  expect(files.filter((file) => !/\bseed\b/.test(read(file)))).toEqual([])
})
