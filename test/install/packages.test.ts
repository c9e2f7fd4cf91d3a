/** The scripts and the unit of the Debian package, with a stand-in for the program. */
import { execFileSync } from 'node:child_process'
import { readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { addonFor } from '../../scripts/package/addon-names.ts'
import { makeDebianPackage } from '../../scripts/package/debian.ts'
import { makeZip } from '../../scripts/package/reproducible.ts'
import { CleanRoot } from './clean-root.ts'
import { newFolder, writeFiles } from './folders.ts'

test('an upgrade works after the settings were renamed, and a reload needs no other package', () => {
  const root = new CleanRoot(['passwd', 'libatomic1', 'libstdc++6'])
  onTestFinished(() => root.remove())
  const file = join(root.folder, 'root/program')
  writeFileSync(file, '#!/bin/sh\n')
  for (const version of ['1', '2']) {
    const contents = { version, architecture: 'all', executable: file, licences: file, components: file }
    makeDebianPackage(join(root.folder, `root/${version}.deb`), contents)
  }
  root.run('dpkg -i /root/1.deb')
  expect(root.run('stat -c %G:%a /etc/proconsul.d/proconsul.hcl')).toBe('proconsul:640\n')
  root.run('cd /etc/proconsul.d; mv proconsul.hcl consul.hcl; dpkg -i /root/2.deb')
  expect(root.run('dpkg -s proconsul')).toMatch(/^Status: install ok installed$[^]*^Version: 2$/m)

  const unit = readFileSync(join(root.folder, 'lib/systemd/system/proconsul.service'), 'utf8')
  const reload = /^ExecReload=(.*)$/m.exec(unit)?.[1]?.replaceAll('$$', '$')
  expect(root.run(`trap 'echo reloaded' HUP; export MAINPID=$$; ${reload}; true`)).toBe('reloaded\n')
})

test('a system without a storage library is told so', () => {
  expect(addonFor('linux', 'x64', true)).toBe('linux-x64-musl.node')
  expect(addonFor('darwin', 'arm64', false)).toBe('darwin.node')
  expect(() => addonFor('linux', 'arm64', true)).toThrow('servers cannot run on linux-arm64-musl')
})

test('archives and Debian packages do not show when their files were written, or in which order', () => {
  vi.stubEnv('SOURCE_DATE_EPOCH', '1700000000')
  onTestFinished(() => void vi.unstubAllEnvs())
  const [first, second] = [
    ['a', 'b/c', 'd'],
    ['d', 'b/c', 'a'],
  ].map((names, at) => {
    const folder = newFolder()
    writeFiles(join(folder, 'in'), Object.fromEntries(names.map((name) => [name, name])))
    const file = join(folder, 'in/a')
    utimesSync(file, at * 1e9, at * 1e9)
    makeZip(join(folder, 'out.zip'), join(folder, 'in'))
    const contents = { version: '1', architecture: 'all', executable: file, licences: file, components: file }
    makeDebianPackage(join(folder, 'out.deb'), contents)
    const listing = execFileSync('dpkg-deb', ['--contents', join(folder, 'out.deb')], { encoding: 'utf8' })
    expect(
      listing
        .trim()
        .split('\n')
        .filter((line) => !line.includes(' 2023-11-1')),
    ).toEqual([])
    return ['out.zip', 'out.deb'].map((name) => readFileSync(join(folder, name), 'hex'))
  })
  expect(first).toEqual(second)
})
