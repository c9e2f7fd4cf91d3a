/** Builds the login request for a Vault auth method. Credential files are read each time, because they are rotated. */
import { readFile, stat } from 'node:fs/promises'
import { resolve, sep } from 'node:path'
import { failure } from '../../../../base/failure.ts'
import { decodeText } from '../../../../formats/text.ts'
import { isObject } from '../../../../config/values.ts'
import {
  credentialFilesOf,
  credentialsByType,
  mountOf,
  vaultSettingsIn,
  type AuthMethod,
} from '../vault-configuration.ts'
import type { VaultRequest } from './client.ts'
import type { VaultParts } from './parts.ts'

type Permitted = Pick<VaultParts, 'credentialDirs' | 'initialConfig'>

const fileBytesMax = 65_536

export async function loginWith(
  { Type, MountPath, Params }: AuthMethod,
  permitted: Permitted,
): Promise<VaultRequest> {
  const credentials: Record<string, string> = {}
  for (const { name, fileName, defaultFile } of credentialsByType.get(Type) ?? []) {
    const file = Params[fileName] ?? defaultFile
    const value = Params[name] ?? (file && (await credentialIn(file, permitted)))
    if (value) credentials[name] = value
  }
  const body = { role: Params['role'], ...credentials }
  return { target: `auth/${mountOf(MountPath) || Type}/login`, body, secrets: Object.values(credentials) }
}

async function credentialIn(file: string, permitted: Permitted): Promise<string> {
  const absolute = resolve(file)
  try {
    if (!mayRead(absolute, permitted))
      throw new Error('add its directory to connect.ca_credential_dirs on all servers')
    const found = await stat(absolute)
    if (!found.isFile() || found.size > fileBytesMax)
      throw new Error(`it must be a file of at most ${fileBytesMax} bytes`)
    return decodeText(await readFile(absolute)).trim()
  } catch (error) {
    const reason = `cannot read ${JSON.stringify(file)} for the Vault login: ${(error as Error).message}`
    throw failure('api.failed', { reason })
  }
}

/** An API request chooses both the file and the address, so without this check it could exfiltrate any file on the server. */
function mayRead(absolute: string, { credentialDirs, initialConfig }: Permitted): boolean {
  const named = credentialFilesOf(vaultSettingsIn(isObject(initialConfig) ? initialConfig : {}).AuthMethod)
  const prefixOf = (folder: string): string => (folder.endsWith(sep) ? folder : folder + sep)
  return (
    named.some((each) => resolve(each) === absolute) ||
    credentialDirs.some((folder) => absolute.startsWith(prefixOf(resolve(folder))))
  )
}
