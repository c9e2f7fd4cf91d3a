/** Reads certificates and keys, and explains errors with their remedy. */
import type { KeyObject } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { getBuiltinModule } from 'node:process'
import { createTlsContext } from '../net/tls/sockets.ts'
import type { TlsSettings } from '../ports/tls.ts'
import type { TlsRules } from './tls.ts'

/** Loaded when it is used, because every command imports this file. */
const crypto = () => getBuiltinModule('node:crypto')

export interface TlsFiles {
  /** Undefined while neither a certificate nor CAs are configured, or if there are problems. */
  readonly settings: TlsSettings | undefined
  /** One sentence for each unusable file. */
  readonly problems: readonly string[]
}

/** Reads the files in `rules`. `isIssued`: a certificate comes from elsewhere, so the rules apply without any file. */
export function readTlsFiles(rules: TlsRules, { isIssued = false } = {}): TlsFiles {
  const { caFile, caPath, certFile, keyFile } = rules
  if (!caFile && !caPath && !certFile && !isIssued) return { settings: undefined, problems: [] }
  const problems: string[] = []
  const attempt = <T>(read: () => T): T | undefined => {
    try {
      return read()
    } catch (error) {
      if (!(error instanceof UnusableFile)) throw error
      problems.push(error.message)
      return undefined
    }
  }
  const authorities = attempt(() => readAuthorities({ file: caFile, folder: caPath })) ?? []
  const pair = certFile && keyFile ? attempt(() => readPair(certFile, keyFile)) : undefined
  const { minVersion, ciphers, curves, verifyIncoming, verifyOutgoing, verifyServerHostname } = rules
  const verifying = { verifyIncoming, verifyOutgoing, verifyServerHostname }
  const { certificate, key } = pair ?? { certificate: undefined, key: undefined }
  const settings = { certificate, key, authorities, minVersion, ciphers, curves, ...verifying }
  return { settings: problems.length > 0 ? undefined : settings, problems }
}

/** The message names the file, the problem and the remedy. */
export class UnusableFile extends Error {}

const certificateBlock = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END [A-Z0-9 ]+-----/g

/** The distinct certificates in a file, or in all files of a directory. Throws `UnusableFile`. */
export function readAuthorities(
  { file, folder }: { readonly file?: string | undefined; readonly folder?: string | undefined },
  /** The names of the settings, for error messages. */
  names = { file: 'ca_file', folder: 'ca_path' },
): string[] {
  if (file) return [...new Set(readCertificates(names.file, file))]
  if (!folder) return []
  // Such directories may also contain an index, a note or a dangling link.
  const found = filesBelow(names.folder, folder).flatMap(
    (path) => read(names.folder, path).match(certificateBlock) ?? [],
  )
  if (found.length > 0) return [...new Set(found)].map((pem) => checked(names.folder, folder, pem))
  throw new UnusableFile(`${names.folder} "${folder}": it contains no file with a certificate in PEM format`)
}

function filesBelow(setting: string, folder: string): string[] {
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    return names.map((name) => join(folder, name)).filter((path) => statSync(path, silent)?.isFile())
  } catch (error) {
    throw unreadable(setting, folder, error as NodeJS.ErrnoException)
  }
}

const silent = { throwIfNoEntry: false } as const

/** A certificate with its intermediates and its key. Throws `UnusableFile`. */
export function readPair(
  certFile: string,
  keyFile: string,
  /** The names of the settings, for error messages. */
  names = { cert: 'cert_file', key: 'key_file' },
): { readonly certificate: string; readonly key: string } {
  const [own = '', ...intermediates] = readCertificates(names.cert, certFile)
  const key = readKey(names.key, keyFile)
  if (!new (crypto().X509Certificate)(own).checkPrivateKey(key)) {
    throw new UnusableFile(
      `${names.key} "${keyFile}" does not match ${names.cert} "${certFile}": use the key that this certificate was made ` +
        "with. If the file contains several certificates, the first one must be the agent's",
    )
  }
  const pair = {
    certificate: [own, ...intermediates].join('\n'),
    key: key.export({ type: 'pkcs8', format: 'pem' }) as string,
  }
  try {
    createTlsContext({ cert: pair.certificate, key: pair.key })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const reason = code?.endsWith('KEY_TOO_SMALL') ? 'a key is too short; RSA needs 2048 bits' : message
    throw new UnusableFile(`${names.cert} "${certFile}" cannot be used for TLS: ${reason}`)
  }
  return pair
}

function readCertificates(setting: string, file: string): string[] {
  const text = read(setting, file)
  const found = text.match(certificateBlock)
  if (found) return found.map((pem) => checked(setting, file, pem))
  const reason = text.includes('PRIVATE KEY-----')
    ? 'it contains a private key and no certificate; use the file with the certificate'
    : `it contains no certificate in PEM format; convert it with: openssl x509 -inform der -in ${file} -out NEW_FILE`
  throw new UnusableFile(`${setting} "${file}": ${reason}`)
}

function checked(setting: string, file: string, pem: string): string {
  try {
    return new (crypto().X509Certificate)(pem).toString()
  } catch (error) {
    throw new UnusableFile(
      `${setting} "${file}" contains a damaged certificate (${(error as Error).message}); copy the file again`,
    )
  }
}

function readKey(setting: string, file: string): KeyObject {
  const text = read(setting, file)
  if (/^Proc-Type: .*ENCRYPTED|BEGIN ENCRYPTED PRIVATE KEY/m.test(text)) {
    throw new UnusableFile(
      `${setting} "${file}" is protected by a passphrase, which an agent cannot enter; remove it with: ` +
        `openssl pkey -in ${file} -out NEW_FILE`,
    )
  }
  // Some tools also write the curve parameters or the certificate to this file.
  const [pem] = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]+?-----END [A-Z ]*PRIVATE KEY-----/.exec(text) ?? []
  if (pem === undefined) {
    throw new UnusableFile(
      `${setting} "${file}" contains no private key in PEM format; convert it with: openssl pkey -inform der -in ${file} ` +
        '-out NEW_FILE',
    )
  }
  try {
    return crypto().createPrivateKey(pem)
  } catch (error) {
    throw new UnusableFile(
      `${setting} "${file}" contains a damaged key (${(error as Error).message}); copy the file again`,
    )
  }
}

function read(setting: string, file: string): string {
  try {
    return readFileSync(file, 'latin1')
  } catch (error) {
    throw unreadable(setting, file, error as NodeJS.ErrnoException)
  }
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'the file does not exist; correct the path, or create the file',
  ENOTDIR: 'the file does not exist; correct the path, or create the file',
  EACCES: 'this user has no permission to read it; change its owner or its mode',
  EISDIR: 'this is a directory; use the path of a file',
}

function unreadable(
  setting: string,
  path: string,
  { code = '', message }: NodeJS.ErrnoException,
): UnusableFile {
  return new UnusableFile(`${setting} "${path}" cannot be read: ${reasons[code] ?? message}`)
}
