/** Bundles the web UI. As a program, it prints the files as JSON, for an agent that runs from the sources. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { build, type BuildOptions, type OutputChunk } from 'rolldown'

const folder = join(import.meta.dirname, '../../ui')
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')

export interface UiBundle {
  readonly files: readonly (readonly [name: string, text: string])[]
  /** Paths of the bundled modules. */
  readonly moduleIds: readonly string[]
}

async function compile(input: string, options: BuildOptions['output'] = {}): Promise<OutputChunk[]> {
  const { output } = await build({
    input,
    cwd: folder,
    platform: 'browser',
    tsconfig: false,
    transform: { target: 'es2024', jsx: { runtime: 'automatic', importSource: 'preact' } },
    write: false,
    output: { format: 'esm', minify: true, ...options },
  })
  return output.filter((each) => each.type === 'chunk')
}

export async function bundleUi(): Promise<UiBundle> {
  // Chunks have a hash in their names, so a page that stays open during an upgrade never mixes two releases.
  const groups = [
    { name: 'shell', tags: ['$initial' as const] },
    { name: 'yaml', test: /node_modules.yaml\b/ },
  ]
  const parts = await Promise.all([
    compile('./main.tsx', { codeSplitting: { groups } }),
    compile('./graph/layout-worker.ts'),
  ])
  const chunks = parts.flat()
  return {
    files: [
      ...['index.html', 'icon.svg', 'robots.txt'].map((name) => [name, read(name)] as const),
      ['main.css', read('main.css').replaceAll(/@import '(.+)';/g, (_, name: string) => read(name))],
      ...chunks.map(({ fileName, code }) => [fileName, code] as const),
    ],
    // dagre's own bundle includes graphlib, so releases need that licence too.
    moduleIds: [
      ...chunks.flatMap(({ moduleIds }) => moduleIds),
      createRequire(import.meta.url).resolve('@dagrejs/graphlib'),
    ],
  }
}

if (import.meta.main) process.stdout.write(JSON.stringify((await bundleUi()).files))
