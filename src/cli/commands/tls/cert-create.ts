import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { parseFlags, type FlagTable, type FlagValues } from '../../../config/flags.ts'
import { readPair, UnusableFile } from '../../../config/tls-files.ts'
import type { Command } from '../../command.ts'
import { plainHost } from '../../../base/ip.ts'
import { CliError } from '../../cli-error.ts'
import { checkName, saveNew, validityOf } from './new-files.ts'

const flags = {
  server: { kind: 'boolean', help: 'For a server agent' },
  client: { kind: 'boolean', help: 'For a client agent' },
  cli: { kind: 'boolean', help: 'For the CLI and other HTTP API clients' },
  dc: { kind: 'text', value: 'NAME', help: 'Datacenter of the agent (default dc1)' },
  domain: {
    kind: 'text',
    value: 'DOMAIN',
    help: 'Domain of the cluster, as configured on the agents (default consul)',
  },
  node: { kind: 'text', value: 'NAME', help: 'With -server, also include this node name in the certificate' },
  days: { kind: 'number', value: 'DAYS', help: 'How long the certificate is valid (default 365)' },
  'additional-dnsname': {
    kind: 'list',
    value: 'NAME',
    help: 'Another host name, such as that of the web UI; can be repeated',
  },
  'additional-ipaddress': { kind: 'list', value: 'IP', help: 'Another IP address; can be repeated' },
  ca: {
    kind: 'text',
    value: 'FILE',
    help: 'CA certificate (default DOMAIN-agent-ca.pem)',
  },
  key: { kind: 'text', value: 'FILE', help: 'CA private key (default DOMAIN-agent-ca-key.pem)' },
} as const satisfies FlagTable

type Values = FlagValues<typeof flags>
type Role = 'server' | 'client' | 'cli'

const serverWarning = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.
`

export const certCreate: Command = {
  help: {
    purpose:
      'Creates a certificate and its key in the current directory, signed by the CA from tls ca create.',
    usage: '-server|-client|-cli [flags]',
    examples: [
      ['Create a certificate for a server', '-server'],
      ['Create one for a client agent in another datacenter', '-client -dc=west'],
      [
        'Create one for an agent that users reach by its own name',
        '-server -additional-dnsname=consul.example.com',
      ],
      ['Create one for commands', '-cli'],
    ],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { values, rest, help, problems } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    if (rest.length > 0) throw new CliError(`Unexpected extra arguments: [${rest.join(' ')}]`)
    const role = roleOf(values)
    const { domain = 'consul', dc = 'dc1' } = values
    const { ca = `${domain}-agent-ca.pem`, key = `${domain}-agent-ca-key.pem` } = values
    const names = namesOf(role, values)
    const authority = readAuthority(ca, key)
    const { certFile, keyFile } = freeNames(`${dc}-${role}-${domain}`)
    const { notBefore, notAfter } = validityOf(values.days ?? 365)
    const { createCertificate } = await import('../../../rpc/certificate.ts')
    const own = newKeyPair()
    const certificate = createCertificate({
      subject: { CN: `${role}.${dc}.${domain}` },
      publicKey: own.publicKey,
      issuer: authority,
      notBefore,
      notAfter,
      purposes: role === 'cli' ? ['client'] : ['server', 'client'],
      ...names,
    })
    saveNew({
      certFile,
      certificate,
      keyFile,
      key: own.privateKey.export({ type: 'sec1', format: 'pem' }) as string,
    })
    if (role === 'server') cli.print(serverWarning)
    cli.print(`==> Using ${ca} and ${key}\n==> Saved ${certFile}\n==> Saved ${keyFile}\n`)
    const { validTo } = authority.certificate
    if (Date.parse(validTo) < notAfter.getTime()) {
      cli.printError(`==> WARNING: the CA expires before this certificate, on ${validTo}`)
    }
    return 0
  },
}

function roleOf(values: Values): Role {
  const [role, ...others] = (['server', 'client', 'cli'] as const).filter((each) => values[each])
  if (role === undefined || others.length > 0)
    throw new CliError('Please provide either -server, -client, or -cli')
  if (values.node && role !== 'server') throw new CliError('-node requires -server')
  return role
}

function namesOf(role: Role, values: Values): { dnsNames: string[]; ipAddresses: string[] } {
  const { domain = 'consul', dc = 'dc1', node } = values
  const dnsNames = (values['additional-dnsname'] ?? []).map((name) => name.trim()).filter(Boolean)
  const ipAddresses = (values['additional-ipaddress'] ?? []).map((ip) => plainHost(ip.trim())).filter(Boolean)
  checkName('dc', dc)
  checkName('domain', domain)
  if (node) checkName('node', node)
  for (const name of dnsNames) checkName('additional-dnsname', name.replace(/^\*\./, ''))
  for (const ip of ipAddresses)
    if (isIP(ip) === 0)
      throw new CliError(`-additional-ipaddress=${ip}: expected an IP address such as 10.0.0.4`)
  return {
    dnsNames: [
      ...dnsNames,
      ...(node ? [`${node}.server.${dc}.${domain}`] : []),
      `${role}.${dc}.${domain}`,
      'localhost',
    ],
    ipAddresses: role === 'cli' ? ipAddresses : [...ipAddresses, '127.0.0.1'],
  }
}

function readAuthority(ca: string, key: string) {
  if (!existsSync(ca)) {
    throw new CliError(
      `Error reading CA: there is no ${ca}; create it with 'proconsul tls ca create', or name it with -ca`,
    )
  }
  try {
    const pair = readPair(ca, key, { cert: '-ca', key: '-key' })
    const certificate = new X509Certificate(pair.certificate)
    if (certificate.ca) return { certificate, key: createPrivateKey(pair.key) }
  } catch (error) {
    if (error instanceof UnusableFile) throw new CliError(`Error reading CA: ${error.message}`)
    throw error
  }
  throw new CliError(
    `Error reading CA: the certificate in ${ca} is not a CA certificate; specify another with -ca`,
  )
}

/** Returns file names with the first unused number. */
function freeNames(prefix: string): { readonly certFile: string; readonly keyFile: string } {
  for (let number = 0; ; number++) {
    const [certFile, keyFile] = [`${prefix}-${number}.pem`, `${prefix}-${number}-key.pem`]
    if (!existsSync(certFile) && !existsSync(keyFile)) return { certFile, keyFile }
  }
}
