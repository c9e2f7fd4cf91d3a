/**
 * `npm run wine`: builds the release for Windows, and uses it under Wine beside three servers on Linux. Needs root on
 * Debian for x64. The first run downloads Wine to `.peers/wine`, or to the folder that `WINE_ROOT` names.
 *
 *     npm run wine                 everything, with conda-forge's Node.js for Windows; needs micromamba
 *     npm run wine -- --node=DIR   with an unpacked official archive of Node.js instead
 *     npm run wine -- --built      uses what is in `release/`
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { licenceOfInstallation } from '../../scripts/package/runtime.ts'

const project = join(import.meta.dirname, '../..')
const wineRoot = resolve(process.env['WINE_ROOT'] ?? join(project, '.peers/wine'))
const { values } = parseArgs({ options: { built: { type: 'boolean' }, node: { type: 'string' } } })

if (process.platform !== 'linux' || process.arch !== 'x64' || process.getuid?.() !== 0) {
  console.error('npm run wine needs root on Linux for x64')
  process.exit(1)
}
const options = { cwd: project, stdio: 'inherit' } as const

/** conda-forge repackages the official archive. The build needs the version of its own Node.js. */
function nodeFromCondaForge(): string {
  const { node: version } = process.versions
  const folder = join(project, `.peers/node-${version}-win-x64`)
  const licence = join(folder, 'LICENSE')
  if (existsSync(licence)) return folder
  const create = ['create', '--yes', '--quiet', '--no-deps', '--platform=win-64', '--channel=conda-forge']
  if (spawnSync('micromamba', [...create, `--prefix=${folder}`, `nodejs=${version}`], options).status !== 0) {
    rmSync(folder, { recursive: true, force: true })
    console.error(`micromamba could not install Node.js ${version} for win-64 from conda-forge.`)
    console.error(
      `Unpack node-v${version}-win-x64.zip from https://nodejs.org, and run: npm run wine -- --node=DIR`,
    )
    process.exit(1)
  }
  // micromamba installs no licence texts.
  writeFileSync(licence, licenceOfInstallation(process.execPath, version))
  return folder
}

const node = values.node ? resolve(process.env['INIT_CWD'] ?? '.', values.node) : nodeFromCondaForge()
execFileSync('scripts/get-wine.sh', [wineRoot], options)
if (!values.built)
  execFileSync(process.execPath, ['scripts/release.ts', 'windows_amd64', `--node=${node}`], options)
const alone = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
const tour = [process.execPath, 'test/wine/tour.ts', wineRoot, node]
process.exit(spawnSync('unshare', [...alone, ...tour], options).status ?? 1)
