/** Certificates made by OpenSSL, as operators make them who do not use our own commands. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Pair {
  readonly cert: string
  readonly key: string
}

interface Wishes {
  /** As OpenSSL writes them: `DNS:localhost,IP:127.0.0.1`. */
  readonly names?: string
  /** `clientAuth`, `serverAuth`, or both. */
  readonly uses?: string
  /** How many days from now it is valid; negative: expired so long ago. */
  readonly days?: number
  /** In how many days it becomes valid. */
  readonly startDays?: number
  /** Further extensions, as OpenSSL writes them: `keyUsage=keyEncipherment`. */
  readonly more?: readonly string[]
}

const configuration = `
[ca]
default_ca = own
[own]
dir = .
database = index.txt
rand_serial = yes
new_certs_dir = issued
default_md = sha256
policy = any
copy_extensions = copy
unique_subject = no
[any]
commonName = supplied
[req]
distinguished_name = none
[none]
`

const dayMs = 86_400_000

function openssl(folder: string, ...args: string[]): void {
  execFileSync('openssl', args, { cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] })
}

/** As `openssl ca` takes it. */
const moment = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace(/[-:T]/g, '')}Z`

/** A certificate authority in a folder of its own, which is removed by whoever named it. */
export class OpensslAuthority {
  readonly file: string
  readonly #folder: string

  constructor(folder: string, name = 'Test CA') {
    this.#folder = folder
    this.file = join(folder, 'ca.pem')
    mkdirSync(join(folder, 'issued'), { recursive: true })
    writeFileSync(join(folder, 'ca.cnf'), configuration)
    writeFileSync(join(folder, 'index.txt'), '')
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', 'ca-key.pem']
    openssl(folder, 'req', '-x509', ...key, '-out', 'ca.pem', '-subj', `/CN=${name}`, '-days', '3650')
  }

  get pem(): string {
    return readFileSync(this.file, 'utf8')
  }

  /** Writes `NAME.pem` and `NAME-key.pem`, replacing what is there. */
  issue(name: string, wishes: Wishes = {}): Pair {
    const { names = 'DNS:localhost,IP:127.0.0.1', uses = 'serverAuth,clientAuth', days = 30 } = wishes
    const pair = { cert: join(this.#folder, `${name}.pem`), key: join(this.#folder, `${name}-key.pem`) }
    const extensions = ['-addext', `subjectAltName=${names}`, '-addext', `extendedKeyUsage=${uses}`]
    const { startDays = -400, more = [] } = wishes
    for (const extension of more) extensions.push('-addext', extension)
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', pair.key]
    const request = ['-config', 'ca.cnf', '-subj', `/CN=${name}`, '-out', `${name}.csr`]
    openssl(this.#folder, 'req', ...key, ...request, ...extensions)
    const now = Date.now()
    const dates = ['-startdate', moment(now + startDays * dayMs), '-enddate', moment(now + days * dayMs)]
    const signer = ['-cert', 'ca.pem', '-keyfile', 'ca-key.pem']
    const files = ['-in', `${name}.csr`, '-out', pair.cert, '-notext']
    openssl(this.#folder, 'ca', '-batch', '-config', 'ca.cnf', ...signer, ...files, ...dates)
    return pair
  }
}
