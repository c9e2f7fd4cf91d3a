/** `acl-tokens.json`: the tokens that were set over HTTP. It is Consul's file, with one more field. */
import { readFile } from 'node:fs/promises'
import { failure } from '../../../base/failure.ts'
import { replaceFile } from '../../../system/files/replace-file.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
import type { TokenPurpose } from '../../../ports/agent-tokens.ts'

export type ByPurpose = Partial<Record<TokenPurpose, string>>

export interface StoredTokens {
  readonly secrets: ByPurpose
  /** The hashes of the configured tokens, as of this write. Consul and releases before 0.12.0 wrote none. */
  readonly configured: ByPurpose | undefined
}

/** Rejects with `agent.cannot-start` if the file is unusable. */
export async function readTokens(file: string): Promise<StoredTokens> {
  try {
    const { configured, ...stored } = JSON.parse(await readFile(file, 'utf8')) as Record<string, unknown>
    // Consul's name for the recovery token before 1.11.
    const texts = Object.entries(textsIn({ agent_recovery: stored['agent_master'], ...stored }))
    // An empty token hides the configured one, but the programs that wrote no hashes ignored it.
    const secrets = Object.fromEntries(texts.filter(([, text]) => text !== '' || configured))
    return { secrets, configured: configured ? textsIn(configured) : undefined }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { secrets: {}, configured: undefined }
    const reason = `${file} cannot be read: ${(error as Error).message}; repair it, or remove it and set the tokens again`
    throw failure('agent.cannot-start', { reason })
  }
}

const textsIn = (json: object): ByPurpose =>
  Object.fromEntries(Object.entries(json).filter(([, text]) => typeof text === 'string'))

export function writeTokens(file: string, { secrets, configured }: StoredTokens): Promise<void> {
  return fileWrites.run(file, () => replaceFile(file, JSON.stringify({ ...secrets, configured })))
}
