import { randomBytes } from 'node:crypto'
import { newKeyPair } from '../../../net/tls/keys.ts'
import { parseFlags, type FlagTable } from '../../../config/flags.ts'
import type { Command } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { checkName, saveNew, validityOf } from './new-files.ts'

const flags = {
  days: { kind: 'number', value: 'DAYS', help: 'How long the CA is valid (default 1825)' },
  domain: {
    kind: 'text',
    value: 'DOMAIN',
    help: 'Domain of the cluster, as configured on the agents (default consul)',
  },
  'common-name': {
    kind: 'text',
    value: 'NAME',
    help: 'Name of the CA (default: Proconsul Agent CA and a random number)',
  },
  'name-constraint': {
    kind: 'boolean',
    help: "Restrict the CA to certificates for the cluster's domain and localhost",
  },
  'additional-name-constraint': {
    kind: 'list',
    value: 'DOMAIN',
    help: 'With -name-constraint, another domain, such as that of the web UI; can be repeated',
  },
  'cluster-id': { kind: 'text', value: 'ID', help: 'Add the SPIFFE ID of this cluster to the certificate' },
} as const satisfies FlagTable

export const caCreate: Command = {
  help: {
    purpose:
      'Creates a certificate authority for the agents: DOMAIN-agent-ca.pem and DOMAIN-agent-ca-key.pem.',
    usage: '[flags]',
    examples: [
      ['Create a CA in the current directory', ''],
      [
        'Create one that signs for the cluster and its web UI only',
        '-name-constraint -additional-name-constraint=ui.example.com',
      ],
    ],
    flags: { 'Flags of this command': flags },
  },
  async run(argv, cli) {
    const { values, rest, help, problems } = parseFlags(argv, flags)
    if (help) return 'help'
    if (problems.length > 0) throw new CliError(problems.join('\n'))
    if (rest.length > 0) throw new CliError(`Unexpected extra arguments: [${rest.join(' ')}]`)
    const { domain = 'consul', days = 1_825, 'cluster-id': clusterId } = values
    checkName('domain', domain)
    const furtherDomains = values['additional-name-constraint'] ?? []
    const { createCertificate } = await import('../../../rpc/certificate.ts')
    const { publicKey, privateKey } = newKeyPair()
    const serialNumber = randomBytes(16)
    // TLS libraries distinguish CAs by name.
    const name = { CN: values['common-name'] || `Proconsul Agent CA ${serialNumber.toString('hex')}` }
    const certificate = createCertificate({
      subject: name,
      publicKey,
      issuer: { name, key: privateKey },
      serialNumber,
      ...validityOf(days),
      isAuthority: true,
      permittedDomains: values['name-constraint'] ? [...furtherDomains, domain, 'localhost'] : [],
      uris: clusterId ? [`spiffe://${clusterId}.${domain}`] : [],
    })
    const [certFile, keyFile] = [`${domain}-agent-ca.pem`, `${domain}-agent-ca-key.pem`]
    const key = privateKey.export({ type: 'sec1', format: 'pem' }) as string
    saveNew({ certFile, certificate, keyFile, key })
    cli.print(`==> Saved ${certFile}\n==> Saved ${keyFile}\n`)
    return 0
  },
}
