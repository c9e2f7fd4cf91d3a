/** Builds the Debian package: the executable, a service, its user, settings and data directory. */
import { execFileSync } from 'node:child_process'
import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { componentsFile } from './components.ts'
import { manualFiles } from './manual.ts'
import { sourceDate } from './reproducible.ts'

const ours = join(import.meta.dirname, 'debian')

interface Contents {
  readonly version: string
  /** Debian's name of the architecture. */
  readonly architecture: string
  readonly executable: string
  readonly licences: string
  readonly components: string
}

export function makeDebianPackage(output: string, { version, architecture, ...contents }: Contents): void {
  const root = `${output}.d`
  let kilobytes = 0
  const put = (from: string, to: string, mode = 0o644): void => {
    const file = join(root, to)
    mkdirSync(dirname(file), { recursive: true, mode: 0o755 })
    copyFileSync(from, file)
    chmodSync(file, mode)
    kilobytes += Math.ceil(statSync(file).size / 1_024)
  }
  rmSync(root, { recursive: true, force: true })
  put(contents.executable, 'usr/bin/proconsul', 0o755)
  put(contents.licences, 'usr/share/doc/proconsul/copyright')
  put(contents.components, `usr/share/doc/proconsul/${componentsFile}`)
  for (const [file, path] of manualFiles()) put(file, `usr/share/doc/proconsul/${path}`)
  put(join(ours, 'proconsul.service'), 'lib/systemd/system/proconsul.service')
  put(join(ours, 'proconsul.hcl'), 'etc/proconsul.d/proconsul.hcl', 0o640)
  for (const script of ['postinst', 'prerm', 'postrm']) put(join(ours, script), `DEBIAN/${script}`, 0o755)
  writeFileSync(join(root, 'DEBIAN/conffiles'), '/etc/proconsul.d/proconsul.hcl\n')
  const control = readFileSync(join(ours, 'control'), 'utf8')
    .replace('VERSION', version)
    .replace('ARCHITECTURE', architecture)
    .replace('KILOBYTES', String(kilobytes))
  writeFileSync(join(root, 'DEBIAN/control'), control)
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zxz', '-z1', '--build', root, output], {
    env: { ...process.env, SOURCE_DATE_EPOCH: String(sourceDate()) },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  rmSync(root, { recursive: true })
}
