/**
 * `npm run build`: creates `dist/`, which packages contain instead of the sources. `bin/proconsul` starts it if there
 * are no sources. Tests name another folder as the argument.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isolatedDeclarationSync } from 'rolldown/experimental'
import { bundle } from './package/bundle.ts'
import { notices } from './package/notices.ts'

const root = join(import.meta.dirname, '..')
/** Other scripts import this one, and have arguments of their own. */
const built = (import.meta.main && process.argv[2]) || join(root, 'dist')
const storage = join(root, 'node_modules/classic-level')

/** The file that `scripts/package/addon.ts` loads, and its name in `classic-level`. */
const addons: Readonly<Record<string, string>> = {
  'linux-x64': 'linux-x64/classic-level.node',
  'linux-x64-musl': 'linux-x64/classic-level.musl.node',
  'linux-arm64': 'linux-arm64/classic-level.armv8.node',
  darwin: 'darwin-x64+arm64/classic-level.node',
}

const { files, libraries } = await bundle()
rmSync(built, { recursive: true, force: true })
mkdirSync(built)
for (const [name, code] of files) writeFileSync(join(built, name), code)
const contract = join(root, 'src/index.ts')
writeFileSync(
  join(built, 'index.d.ts'),
  isolatedDeclarationSync(contract, readFileSync(contract, 'utf8')).code,
)
writeFileSync(join(built, 'third-party-licences.txt'), notices(libraries))
for (const [name, file] of Object.entries(addons))
  copyFileSync(join(storage, 'prebuilds', file), join(built, `${name}.node`))
