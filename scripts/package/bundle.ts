/**
 * Bundles the sources, their libraries, the protocols in `proto/` and the web page into JavaScript modules. Each dynamic
 * import in the sources starts another module, which takes no memory until it is needed.
 */
import { readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import protobuf from 'protobufjs'
import { rolldown, type CodeSplittingGroup, type Plugin } from 'rolldown'
import { startChunks } from './start-chunks.ts'
import { bundleUi, type UiBundle } from './ui.ts'

const root = join(import.meta.dirname, '../..')
const withSlashes = (path: string): string => path.replaceAll(sep, '/')

/** Keeps names for stack traces. */
export const minify = { compress: true, mangle: { toplevel: false, keepNames: true }, codegen: true }

/** Modules that read files of the project or need others that packages leave out, and their replacements. */
const replacements: Readonly<Record<string, (code: string) => string>> = {
  'src/base/version.ts': (code) =>
    code.replace(/readFileSync\(new URL\('(.+)', import\.meta\.url\), 'utf8'\)/, () => {
      const manifest = readFileSync(join(root, 'package.json'), 'utf8')
      const { version, engines } = JSON.parse(manifest) as Record<string, unknown>
      return JSON.stringify(JSON.stringify({ version, engines }))
    }),
  'src/agent/link/service-definition.ts': withContract,
  'src/raft/transport/service.ts': withContract,
  'src/consul-rpc/subscribe/contract.ts': withContract,
  'src/consul-rpc/unary.ts': withContract,
  'src/features/peering/protocol/messages.ts': withContract,
  // The file in the package is one level below its root.
  'src/cli/commands/completion.ts': (code) => code.replace('../../../bin', '../bin'),
  // Its optional native part is not faster with our records, and each text that it returns keeps those around it alive.
  'node_modules/msgpackr/node-index.js': () => "export * from './index.js'",
  // Without that part, it would drop a byte-order mark at the start of long texts.
  'node_modules/msgpackr/unpack.js': (code) =>
    code.replace('new TextDecoder()', "new TextDecoder('utf-8', { ignoreBOM: true })"),
  // Its main file hides its imports from bundlers.
  'node_modules/jsonc-parser/lib/umd/main.js': () => "export * from '../esm/main.js'",
  'node_modules/classic-level/binding.js': () =>
    `module.exports = require(${JSON.stringify(join(import.meta.dirname, 'addon.ts'))}).default`,
}

/** Parsed at build time, so that agents need not do it. */
function withContract(code: string): string {
  const [call, file = ''] = /fileURLToPath\(new URL\('(.+\.proto)', import\.meta\.url\)\)/.exec(code) ?? []
  if (call === undefined) throw new Error('no protocol found in a module that should load one')
  const contract = protobuf.loadSync(
    join(root, 'proto', file.slice(file.indexOf('proto/') + 'proto/'.length)),
  )
  return code.replace(call, () => JSON.stringify(contract.toJSON())).replaceAll('loadSync', 'fromJSON')
}

/** The program of an HTTP thread with all its imports, as a script. */
async function threadScript(): Promise<string> {
  const input = join(root, 'src/api/http/threads/thread.ts')
  // Threads get the files of the page from the main thread.
  const build = await rolldown({ input, platform: 'node', external: /\/own-page\.ts$/ })
  const { output } = await build.generate({ format: 'cjs', minify })
  if (output.length > 1) throw new Error('the program of an HTTP thread must not import modules dynamically')
  return output[0].code
}

/** Throws an error at the end if the build has not found such a module. */
function replace(thread: string, ui: UiBundle): Plugin {
  const all: typeof replacements = {
    ...replacements,
    'src/api/http/own-page.ts': () =>
      `export const readOwnPage = async () => new Map(${JSON.stringify(ui.files)}.map(([name, text]) => [name, Buffer.from(text)]))`,
    'src/api/http/threads/start-worker.ts': (code) =>
      code.replace(/new URL\(.+import\.meta\.url\), \{/, () => `${JSON.stringify(thread)}, { eval: true,`),
  }
  const missing = new Set(Object.keys(all))
  return {
    name: 'files-of-the-project',
    transform(code, id) {
      // Packages may be in a folder that is a symbolic link.
      const file = withSlashes(id)
        .replace(/^.*\/(?=node_modules\/)/, '')
        .replace(`${withSlashes(root)}/`, '')
      const changed = all[file]?.(code)
      if (changed === undefined) {
        if (file.startsWith('src/') && /import\.meta\.(url|dirname)/.test(code))
          throw new Error(`${file} reads a file that packages do not contain: see ${import.meta.filename}`)
        return undefined
      }
      if (changed === code) throw new Error(`nothing to replace in ${file}`)
      missing.delete(file)
      return { code: changed, map: null }
    },
    buildEnd(error) {
      if (!error && missing.size > 0) throw new Error(`not in the program: ${[...missing].join(', ')}`)
    },
  }
}

/** Uses one byte per character in memory, instead of two for the whole file. */
const inLatin = (code: string): string =>
  code.replaceAll(/[^\0-\u007F]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Imports only the used parts of Node.js modules. Importing a whole module evaluates every export, and some of
 * `node:http` load `fetch` and `WebSocket`: megabytes that no agent needs.
 */
export const withoutUnused = (code: string): string =>
  code.replaceAll(
    /\bimport(?:\*as ([\w$]+)|(\{[^{}]+\})) ?from"((?:node:)?[\w/]+)"/g,
    (_, whole: string | undefined, names: string | undefined, module: string) =>
      `const ${whole ?? names?.replaceAll(' as ', ':')}=process.getBuiltinModule("${module}")`,
  )

const main = join(root, 'src/cli/main.ts')

/** These would be fifty small modules, and each module delays the start of a command. */
const groups: CodeSplittingGroup[] = [
  {
    name: (id, context) => (context.getModuleInfo(id)?.importers.includes(main) ? startChunks.main : null),
    debugName: startChunks.main,
    priority: 1,
  },
  { name: startChunks.api, test: (id) => id === join(root, 'src/cli/command.ts') },
]

export interface Bundle {
  /** The modules, by file name. */
  readonly files: ReadonlyMap<string, string>
  /** Folders of the bundled libraries. */
  readonly libraries: readonly string[]
}

export async function bundle(): Promise<Bundle> {
  const ui = await bundleUi()
  const build = await rolldown({
    input: { proconsul: main, index: join(root, 'src/index.ts') },
    platform: 'node',
    plugins: [replace(await threadScript(), ui)],
  })
  const { output } = await build.generate({
    format: 'esm',
    chunkFileNames: '[name].js',
    codeSplitting: { groups },
    minify,
  })
  const chunks = output.filter((each) => each.type === 'chunk')
  const ofLibrary = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/
  const ids = [...chunks.flatMap(({ moduleIds }) => moduleIds), ...ui.moduleIds]
  const libraries = ids.flatMap((id) => ofLibrary.exec(withSlashes(id))?.[0] ?? [])
  return {
    files: new Map(chunks.map(({ fileName, code }) => [fileName, inLatin(withoutUnused(code))])),
    libraries: [...new Set(libraries)].toSorted(),
  }
}
