/** What a secured agent keeps in its data directory. DESIGN.md has the formats. */
import { readFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { failure } from '../../base/failure.ts'
import { replaceFile, syncFolder } from '../../system/files/replace-file.ts'
import { fileWrites } from '../../system/files/write-queue.ts'
import type { Grant } from './exchange.ts'
import type { Place } from './invitation.ts'

export const keyRecordFile = (dataDir: string): string => join(dataDir, 'cluster-key.json')
export const operatorTokenFile = (dataDir: string): string => join(dataDir, 'operator.token')
export const hostFolder = (dataDir: string): string => join(dataDir, 'host')
export const hostKeyFile = (dataDir: string): string => join(hostFolder(dataDir), 'key.pem')
export const enrolmentFile = (dataDir: string): string => join(hostFolder(dataDir), 'enrolment.json')

/** What a host needs besides its key. */
export interface Enrolment extends Place, Grant {
  readonly name: string
  readonly nodeId: string
  /** For the host key, in PEM. */
  readonly certificate: string
  /** The servers that its invitation has listed. */
  readonly invitedAt: readonly string[]
  /** The invitations of its own clusters that it has seen. Any other asks it to move. */
  readonly redeemed: readonly string[]
}

export function readEnrolment(dataDir: string): Enrolment | undefined {
  const remedy = 'delete it, and start with any invitation of this cluster'
  return readJson<Enrolment>(enrolmentFile(dataDir), 'gossipKeys', remedy)
}

/** Undefined if there is no such file. Errors do not quote it. */
export function readJson<T>(file: string, list: keyof T, remedy: string): T | undefined {
  try {
    const json = JSON.parse(readFileSync(file, 'utf8')) as T
    if (Array.isArray(json[list])) return json
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    if (code) throw failure('agent.cannot-start', { reason: `${message}; run this as the agent's user` })
  }
  throw failure('agent.cannot-start', { reason: `${file} is damaged; ${remedy}` })
}

/** Resolves when the file survives a power failure. */
export function saveSecret(file: string, text: string): Promise<void> {
  const folder = dirname(file)
  return fileWrites.run(file, async () => {
    const created = await mkdir(folder, { recursive: true, mode: 0o700 })
    await replaceFile(file, text)
    await syncFolder(folder)
    if (created) await syncFolder(dirname(folder))
  })
}
