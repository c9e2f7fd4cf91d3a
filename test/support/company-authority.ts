/** The authorities of a company, made by OpenSSL: a root, and issuing authorities below it. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** As the configuration of the mesh's authority takes it. */
export interface OwnRoot {
  readonly PrivateKey: string
  readonly RootCert: string
}

export interface Wishes {
  readonly name?: string
  /** Options of `openssl genpkey`. */
  readonly key?: string
  /** By OpenSSL's names. They replace the usual ones. */
  readonly extensions?: Readonly<Record<string, string>>
  /** More of OpenSSL's configuration, for extensions that refer to it. */
  readonly sections?: string
  readonly serial?: string
}

export const ecKey = '-algorithm EC -pkeyopt ec_paramgen_curve:P-256'

function create(wishes: Wishes, parent?: OwnRoot): OwnRoot {
  const { name = 'Issuing CA', key = ecKey, sections = '', serial } = wishes
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-company-'))
  const openssl = (line: string): string =>
    execFileSync('openssl', line.trim().split(/ +/), { cwd: folder, encoding: 'utf8', stdio: 'pipe' })
  const extensions = Object.entries({
    basicConstraints: 'critical,CA:TRUE',
    keyUsage: 'critical,keyCertSign,cRLSign',
    subjectKeyIdentifier: 'hash',
    ...wishes.extensions,
  }).map(([extension, value]) => `${extension}=${value}`)
  const request = `[req]\nprompt=no\ndistinguished_name=name\nx509_extensions=own\n[name]\nO=Shop\nCN=${name}`
  try {
    writeFileSync(join(folder, 'own.cnf'), [request, '[own]', ...extensions, sections].join('\n'))
    if (parent) writeFileSync(join(folder, 'parent.pem'), parent.RootCert + parent.PrivateKey)
    openssl(`genpkey ${key} -out key.pem`)
    const more = `${parent ? '-CA parent.pem -CAkey parent.pem' : ''} ${serial ? `-set_serial ${serial}` : ''}`
    const RootCert = openssl(`req -x509 -new -config own.cnf -key key.pem -days 900 ${more}`)
    return { PrivateKey: readFileSync(join(folder, 'key.pem'), 'utf8'), RootCert }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export class Company {
  /** Its key is of another type than those below it. */
  readonly root: OwnRoot = create({ name: 'Root CA', key: '-algorithm RSA' })

  issuingAuthority(wishes: Wishes = {}): OwnRoot {
    return create(wishes, this.root)
  }
}
