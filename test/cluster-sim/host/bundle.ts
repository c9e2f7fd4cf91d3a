/** Bundles the command `agent` as a script. Libraries and the modules of Node.js stay outside, behind `require`. */
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, realpathSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { rolldown, type Plugin } from 'rolldown'
import { oldSources } from '../../support/old-release.ts'
import type { Bundles, Release, SourceEdit } from './world.ts'

const entry = '\0agent'

/** The files that have the members of `Program`. */
const exported = {
  agent: 'src/cli/commands/agent.ts',
  CliError: 'src/cli/cli-error.ts',
  startAgent: 'src/boot/start.ts',
  signalsOf: 'src/cli/signals.ts',
  system: 'src/system/system.ts',
}

/** `modules/require.ts` supplies these. */
const substitutes: Readonly<Record<string, string>> = {
  'src/base/process-local.ts': 'simulated:process-local',
  'src/net/dial/resolver-process.ts': 'simulated:resolver-process',
  'src/base/invariant.ts': 'simulated:invariant',
  'src/system/node-internals/check.ts': 'simulated:node-internals',
  'src/net/tls/self-check.ts': 'simulated:self-check',
  'src/features/peering/transport/grpc.ts': 'simulated:peering-transport',
}

export type Edits = SourceEdit | readonly SourceEdit[]

/** `edit` and `sources` apply to the current release. */
export async function buildBundles(
  folder: string,
  { releases, edit, sources }: { releases: readonly Release[]; edit?: Edits; sources?: string },
): Promise<Bundles> {
  mkdirSync(folder, { recursive: true })
  const bundles: Partial<Record<Release, string>> = {}
  for (const release of releases) {
    const code = await (release === 'current'
      ? bundle(sources ?? join(import.meta.dirname, '../../..'), edit)
      : bundle(realpathSync(oldSources(release)), undefined))
    // A process compiles each file once, so other code needs another name.
    const file = resolve(folder, `agent-${release}-${hash('sha256', code).slice(0, 12)}.cjs`)
    writeFileSync(`${file}.${process.pid}`, code)
    renameSync(`${file}.${process.pid}`, file)
    bundles[release] = file
  }
  return bundles
}

async function bundle(root: string, edit: Edits | undefined): Promise<string> {
  const plugins = [...[edit ?? []].flat().map((each) => editing(root, each)), resolving(root)]
  const build = await rolldown({ input: entry, cwd: root, platform: 'node', plugins, logLevel: 'silent' })
  try {
    const { output } = await build.generate({
      format: 'cjs',
      codeSplitting: false,
      dynamicImportInCjs: false,
      strict: true,
      keepNames: true,
    })
    return output[0].code
  } finally {
    await build.close()
  }
}

function resolving(root: string): Plugin {
  return {
    name: 'simulated-modules',
    resolveId(id, importer) {
      if (id === entry) return id
      if (!/^[./\0]/.test(id)) return { id, external: true }
      const substitute =
        importer && id.startsWith('.') && substitutes[relative(root, join(dirname(importer), id))]
      return substitute ? { id: substitute, external: true } : undefined
    },
    load(id) {
      if (id !== entry) return undefined
      const ofOlderRelease = existsSync(join(root, 'src/boot.ts')) && { startAgent: 'src/boot.ts' }
      const formerSystem = 'src/base/system/system.ts'
      const ofLastRelease = existsSync(join(root, formerSystem)) && { system: formerSystem }
      return Object.entries({ ...exported, ...ofOlderRelease, ...ofLastRelease })
        .map(([name, file]) => `export { ${name} } from ${JSON.stringify(join(root, file))}`)
        .join('\n')
    },
    transform(code, id) {
      if (!code.includes('import.meta.')) return undefined
      const placed = code
        .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id)))
        .replaceAll('import.meta.dirname', JSON.stringify(dirname(id)))
      return { code: placed, map: null }
    },
  }
}

function editing(root: string, { file, find, replace }: SourceEdit): Plugin {
  const paths = [resolve(root, file), resolve(root, 'src', file)]
  let isEdited = false
  return {
    name: 'source-edit',
    transform(code, id) {
      if (!paths.includes(id)) return undefined
      const parts = code.split(find)
      if (parts.length !== 2)
        throw new Error(`${file} must contain this once, not ${parts.length - 1} times: ${find}`)
      isEdited = true
      return { code: parts.join(replace), map: null }
    },
    buildEnd(error) {
      if (!error && !isEdited)
        throw new Error(`${file} is not part of the simulated agent, so it cannot be edited`)
    },
  }
}
