/** Which Node.js goes into a package. The programs for other systems are only headers. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { platformOf, unusualLibrariesOf, versionOf } from '../scripts/package/node-binary.ts'
import { ownPlatform } from '../scripts/package/platforms.ts'
import { licenceOfInstallation, runtimesFor } from '../scripts/package/runtime.ts'
import { minimumNodeVersion } from '../src/base/version.ts'
import { newFolder, writeFiles } from './install/folders.ts'

const { node: ownVersion } = process.versions
const LICENSE = 'Node.js is licensed for use as follows: in the archive'
const isOnLinux = process.platform === 'linux'

const withVersion = (header: Buffer, version: string): Buffer =>
  Buffer.concat([header, Buffer.from(`node-v${version}-headers.tar.gz`)])

function windowsProgram(version = ownVersion): Buffer {
  const header = Buffer.alloc(70)
  header.write('MZ')
  header.writeUInt32LE(64, 60)
  header.writeUInt16LE(0x8664, 68)
  return withVersion(header, version)
}

/** For arm64, with one command that loads the library. */
function macProgram(library = '/usr/lib/libSystem.B.dylib'): Buffer {
  const words = Uint32Array.of(0xfeed_facf, 0x100_000c, 0, 2, 1, 128, 0, 0, 12, 128, 24, 0, 0, 0)
  const name = Buffer.from(library.padEnd(104, '\0'))
  return withVersion(Buffer.concat([Buffer.from(words.buffer), name]), ownVersion)
}

function folderWith(files: Readonly<Record<string, string | Buffer>>): string {
  const folder = newFolder()
  writeFiles(folder, files)
  return folder
}

test.runIf(isOnLinux)('the file of this Node.js tells its platform and version', () => {
  const file = readFileSync(process.execPath)
  expect([platformOf(file), versionOf(file)]).toEqual([ownPlatform, ownVersion])
})

test('each platform gets the archive that is for it, with its licence', () => {
  const windows = folderWith({ 'node.exe': windowsProgram(), LICENSE })
  const mac = folderWith({ 'bin/node': macProgram(), LICENSE })
  const notice = { licence: LICENSE, component: { name: 'node', version: ownVersion } }
  expect(runtimesFor(['darwin_arm64', 'windows_amd64'], [windows, mac])).toMatchObject([
    { platform: { name: 'darwin_arm64' }, program: join(mac, 'bin/node'), notice },
    { platform: { name: 'windows_amd64' }, program: join(windows, 'node.exe'), notice },
  ])
})

test.runIf(isOnLinux)('an archive for this machine replaces the Node.js that runs the build', () => {
  // Only the header of an ELF file, which has no sections and so needs no library.
  const header = readFileSync(process.execPath).subarray(0, 64).fill(0, 60, 62)
  const folder = folderWith({ 'bin/node': withVersion(header, ownVersion), LICENSE })
  expect(runtimesFor([], [folder])).toMatchObject([
    { platform: ownPlatform, program: join(folder, 'bin/node') },
  ])
})

test('another platform needs an archive, and the error names it', () => {
  expect(() => runtimesFor(['windows_amd64'], [])).toThrow(`unpack node-v${ownVersion}-win-x64.zip`)
  expect(() => runtimesFor(['windows_amd64'], ['/missing'])).toThrow('--node=/missing does not exist')
})

test.each([
  ['no program', { LICENSE }, 'contains neither bin/node nor node.exe; unpack'],
  ['a script', { 'bin/node': '#!/bin/sh', LICENSE }, 'is not a program for a supported platform'],
  ['another platform', { 'bin/node': macProgram(), LICENSE }, 'is for darwin_arm64, not for windows_amd64'],
  [
    'another version',
    { 'node.exe': windowsProgram('24.1.0'), LICENSE },
    `is Node.js 24.1.0, but the build runs on ${ownVersion}; unpack`,
  ],
  ['no licence', { 'node.exe': windowsProgram() }, 'lacks the file LICENSE of Node.js'],
  [
    'a library that other machines lack',
    { 'bin/node': macProgram('@rpath/libnode.147.dylib'), LICENSE },
    'cannot be embedded, because it needs @rpath/libnode.147.dylib; build with an official Node.js',
  ],
])('a folder with %s is refused', (_, files, message) => {
  expect(() => runtimesFor(['windows_amd64'], [folderWith(files)])).toThrow(message)
})

test.runIf(isOnLinux)('on Linux, only the libraries of C and C++ are usual', () => {
  expect(unusualLibrariesOf(readFileSync('/bin/bash'))).toContainEqual(expect.stringMatching(/^libtinfo\.so/))
  expect(unusualLibrariesOf(readFileSync('/bin/sh'))).not.toContain('libc.so.6')
})

test('the licence of an installation comes first, and otherwise our copy for its major version', () => {
  const licence = (files: Readonly<Record<string, string>>, version = minimumNodeVersion): string =>
    licenceOfInstallation(join(folderWith(files), 'bin/node'), version)
  expect(licence({ LICENSE })).toBe(LICENSE)
  expect(licence({})).toMatch(/^Node.js is licensed[^]*OpenSSL/)
  expect(licence({ LICENSE: 'of another program' })).toBe(licence({}))
  expect(() => licence({}, '99.0.0')).toThrow(/licence of Node.js 99.0.0.* as .*node-99-licence.txt/)
})
