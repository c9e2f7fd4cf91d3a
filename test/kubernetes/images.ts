/** Images for a node without a registry and without Docker. Ours has the layout of the `Dockerfile`, and the tools that the chart uses. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { version } from '../../src/base/version.ts'

export const repository = 'registry.example.org/proconsul'

const project = join(import.meta.dirname, '../..')

/** Writes `proconsul.tar` and `pause.tar`, as `docker save` would. */
export function makeImages(executable: string, folder: string): void {
  const work = join(folder, 'image')
  const root = join(work, 'root')
  mkdirSync(join(root, 'usr/local/bin'), { recursive: true })
  const tools = ['busybox', 'curl', 'setpriv', 'tini']
  execFileSync(join(project, 'scripts/package/copy-tools.sh'), [root, executable, ...tools])
  copyFileSync(executable, join(root, 'usr/local/bin/proconsul'))
  execFileSync(join(project, 'scripts/package/image/lay-out.sh'), [root])
  execFileSync('tar', ['-C', root, '-cf', join(work, 'layer.tar'), '.'])

  const dockerfile = readFileSync(join(project, 'Dockerfile'), 'utf8')
  const Env = [/^ENV (PATH=.*)/m.exec(dockerfile)?.[1]]
  const Entrypoint: unknown = JSON.parse(/^ENTRYPOINT (.*)/m.exec(dockerfile)?.[1] ?? '')
  save(work, join(folder, 'proconsul.tar'), `${repository}:${version}`, { Env, Entrypoint })
  save(work, join(folder, 'pause.tar'), 'registry.example.org/pause:1', {
    Env,
    Entrypoint: ['sleep', 'infinity'],
  })
  rmSync(work, { recursive: true })
}

function save(work: string, archive: string, name: string, config: object): void {
  const layer = createHash('sha256').update(readFileSync(join(work, 'layer.tar')))
  const rootfs = { type: 'layers', diff_ids: [`sha256:${layer.digest('hex')}`] }
  const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }]
  writeFileSync(
    join(work, 'config.json'),
    JSON.stringify({ architecture: 'amd64', os: 'linux', config, rootfs }),
  )
  writeFileSync(join(work, 'manifest.json'), JSON.stringify(manifest))
  execFileSync('tar', ['-C', work, '-cf', archive, 'layer.tar', 'config.json', 'manifest.json'])
}
