/** `npm run build-sdk`: creates `sdk/dist`, which the package `@proconsul/client` contains instead of the sources. */
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rolldown } from 'rolldown'

const root = join(import.meta.dirname, '..')
const sdk = join(root, 'sdk')
const built = join(sdk, 'dist')

/** The modules that users can import. */
const entries = ['index', 'http/index', 'grpc/index', 'fastify']
const formats = { esm: 'module', cjs: 'commonjs' } as const

/** TypeScript only loads the types of Node.js if the project or a declaration asks for them. */
const nodeTypes = '/// <reference types="node" />\n'

/** The declarations of all modules. They name each other by the names of the sources. */
function writeDeclarations(folder: string): void {
  const compiler = join(root, 'node_modules/.bin/tsc')
  execFileSync(compiler, ['-p', sdk, '--outDir', folder], { stdio: 'inherit' })
  for (const file of globSync('**/*.d.ts', { cwd: folder })) {
    const text = readFileSync(join(folder, file), 'utf8')
    writeFileSync(
      join(folder, file),
      nodeTypes + text.replaceAll(/((?:from|import) ?\(?['"]\.[^'"]*)\.ts(['"])/g, '$1.js$2'),
    )
  }
}

const declarations = mkdtempSync(join(tmpdir(), 'proconsul-sdk-'))
try {
  writeDeclarations(declarations)
  const build = await rolldown({
    input: Object.fromEntries(entries.map((name) => [name, join(sdk, 'src', `${name}.ts`)])),
    platform: 'node',
    external: ['@grpc/grpc-js'],
    transform: { target: 'node26' },
  })
  rmSync(built, { recursive: true, force: true })
  for (const [format, type] of Object.entries(formats)) {
    const folder = join(built, format)
    await build.write({
      dir: folder,
      format: format as keyof typeof formats,
      exports: 'named',
      chunkFileNames: 'chunks/[name].js',
    })
    // The files have the same names in both formats. This says how Node.js and compilers read them.
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify({ type })}\n`)
    cpSync(declarations, folder, { recursive: true })
  }
  cpSync(join(root, 'LICENSE'), join(built, 'LICENSE'))
} finally {
  rmSync(declarations, { recursive: true })
}
