/** Builds the single executable: Node.js with our program inside, without npm. */
import { execFileSync, spawnSync, type SpawnOptions } from 'node:child_process'
import { copyFileSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { rolldown } from 'rolldown'
import { defaultHeapOption } from '../../src/system/application-variables.ts'
import { minify, withoutUnused } from './bundle.ts'
import { renameOptionsVariable } from './options-variable.ts'
import { isForWindows, ownPlatform } from './platforms.ts'
import type { Runtime } from './runtime.ts'

const built = join(import.meta.dirname, '../../dist')

/** The same as in `bin/proconsul`, which explains them, and one for `executable-main.ts`, which adds another. */
const nodeFlags = [
  '--max-semi-space-size=8',
  '--use-system-ca',
  '--disable-sigusr1',
  '--disable-warning=ExperimentalWarning',
  '--experimental-vm-modules',
]

/** Node.js would act on `NODE_USE_ENV_PROXY` and `OPENSSL_CONF` before our code can set them aside. */
const flagsFor = (isWindows: boolean): string[] => [
  ...nodeFlags,
  '--no-use-env-proxy',
  ...(isWindows ? ['--openssl-config=NUL', defaultHeapOption] : ['--openssl-config=/dev/null']),
  '--',
]

/** Writes the executable for Linux or Windows to `output`. */
export async function makeExecutable({ platform, program }: Runtime, output: string): Promise<void> {
  const work = `${output}.build`
  const executable = join(work, 'node')
  mkdirSync(work, { recursive: true })
  copyFileSync(program, executable)
  const isWindows = isForWindows(platform)
  const isOurs = platform === ownPlatform && !isWindows
  if (!isWindows) prepareForLinux(executable, isOurs)
  const modules = globSync(join(built, '*.js')).toSorted()
  const compile = join(import.meta.dirname, 'compile.ts')
  const quietly = { env: {}, stdio: ['ignore', 'ignore', 'inherit'] } satisfies SpawnOptions
  // Compiled code only works on the same architecture. The seed makes it the same each time; the executable still draws its own.
  if (isOurs)
    execFileSync(executable, ['--random-seed=1', ...flagsFor(false), compile, work, ...modules], quietly)
  const compiled = readdirSync(work)
    .filter((name) => name.endsWith('.cache'))
    .toSorted()
  await writeEntryPoint(join(work, 'main.js'))
  const settings = {
    // The executable contains this path.
    main: 'main.js',
    mainFormat: 'module',
    executable,
    output,
    disableExperimentalSEAWarning: true,
    execArgv: flagsFor(isWindows),
    execArgvExtension: isWindows ? 'none' : 'env',
    assets: {
      'classic-level.node': join(built, platform.addon),
      ...Object.fromEntries(modules.map((file) => [basename(file), file])),
      ...Object.fromEntries(compiled.map((name) => [name, join(work, name)])),
    },
  }
  writeFileSync(join(work, 'settings.json'), JSON.stringify(settings))
  execFileSync(process.execPath, ['--build-sea', 'settings.json'], { ...quietly, cwd: work })
  rmSync(work, { recursive: true })
}

function prepareForLinux(executable: string, isOurs: boolean): void {
  // A quarter of the file is debug symbols. Not every `strip` supports every architecture.
  spawnSync(isOurs ? 'strip' : 'llvm-strip', ['--strip-all', executable])
  const bytes = readFileSync(executable)
  renameOptionsVariable(bytes)
  writeFileSync(executable, bytes)
}

async function writeEntryPoint(file: string): Promise<void> {
  const build = await rolldown({ input: join(import.meta.dirname, 'executable-main.ts'), platform: 'node' })
  const { output } = await build.generate({ minify })
  writeFileSync(file, withoutUnused(output[0].code))
}
