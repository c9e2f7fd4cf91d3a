/** Writes the identity of a service into the files that gRPC libraries read. */
import { createPrivateKey } from 'node:crypto'
import { mkdir, mkdtemp, readdir, readlink, rename, rm, symlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { replacePrivateFile, syncFolder } from '../../../system/files/replace-file.ts'
import { selfIssuedPem } from '../ca/anchors.ts'
import type { Identity } from '../watch/proxy-state.ts'
import { fileNames } from './bootstrap.ts'

const versionPrefix = '.version-'

/**
 * Writes a new directory and then switches the symlink to it, so the files are always consistent, even after a
 * crash. The previous version is retained for a reader that has just followed the link.
 */
export async function writeCertificateFiles(folder: string, { leaf, roots }: Identity): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 })
  const link = join(folder, fileNames.link)
  const before = basename(await readlink(link).catch(() => ''))
  for (const name of await readdir(folder))
    if (name.startsWith(versionPrefix) && name !== before)
      await rm(join(folder, name), { recursive: true, force: true })
  const version = await mkdtemp(join(folder, versionPrefix))
  // Java cannot read any other key format.
  const key = createPrivateKey(leaf.privateKeyPem).export({ type: 'pkcs8', format: 'pem' })
  await replacePrivateFile(join(version, fileNames.key), key)
  await replacePrivateFile(join(version, fileNames.certificate), leaf.certPem)
  await replacePrivateFile(join(version, fileNames.roots), await selfIssuedPem(roots))
  await syncFolder(version)
  const next = `${version}.link`
  await symlink(basename(version), next, 'junction')
  await rename(next, link).catch(async (error: NodeJS.ErrnoException) => {
    // Windows cannot replace a link to a directory.
    if (error.code !== 'EPERM' || before === '') throw error
    await rm(link)
    await rename(next, link)
  })
  await syncFolder(folder)
}
