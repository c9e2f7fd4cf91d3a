import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { inspect } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { settingsOf } from '../../../src/config/feature-settings.ts'
import { loadConfig } from '../../../src/config/load.ts'
import { ClusterKey, newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import { formatInvitation } from '../../../src/features/enrolment/invitation.ts'
import { Authority } from '../../../src/features/enrolment/server/authority.ts'
import { enrolmentSettings } from '../../../src/features/enrolment/settings.ts'
import { schema } from '../../../src/features/features.ts'

const root = mkdtempSync(join(tmpdir(), 'proconsul-enrolment-'))
afterAll(() => rmSync(root, { recursive: true }))

const [key, other] = [newClusterKey(), newClusterKey()]
const place = { datacenter: 'west', domain: 'internal' }
const authority = new Authority(new ClusterKey(key)).certificate
const invitation = formatInvitation({ ...place, id: '1', secret: 's', cluster: 'c', servers: [], authority })
const enrolled = { 'data/host/enrolment.json': JSON.stringify({ ...place, gossipKeys: [] }) }
const [onServer, onHost] = ['-server -cluster-key-file=@/file', '-invite-file=@/file']

type Files = Record<string, string | Buffer>

/** `@` stands for the directory of the files. */
function load(flags: string, files: Files = {}, variables: Record<string, string> = {}) {
  const folder = mkdtempSync(join(root, 'case-'))
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
  const argv = `-data-dir=@/data ${flags}`
    .replaceAll('@', folder)
    .trim()
    .split(/ (?=-)/)
  return loadConfig(argv, { name: 'web', addresses: [{ on: 'eth0', ip: '10.0.0.4' }], variables }, schema)
}

test.each<[string, string, Files, Record<string, string>?]>([
  ['a key file', onServer, { file: `${key}\n` }],
  ['a key file from Notepad, with a comment', onServer, { file: `\uFEFF# the key\r\n ${key} \r\n\r\n` }],
  ['a key in the environment', '-server', {}, { PROCONSUL_CLUSTER_KEY: key }],
  [
    'a key with trial mode and HTTPS',
    `${onServer} -hcl=acl { trial = true } tls { https { cert_file = "c" key_file = "k" } }`,
    { file: key },
  ],
  ['an invitation', onHost, { file: `${invitation}\n` }],
  [
    'an invitation that a mail program has wrapped',
    onHost,
    { file: invitation.replaceAll(/.{72}/g, '$&\r\n') },
  ],
  [
    'an invitation in the environment',
    '-datacenter=WEST -domain=internal.',
    {},
    { PROCONSUL_INVITE: invitation },
  ],
  ['an enrolment alone', '', enrolled],
  ['an enrolment whose invitation is gone', onHost, enrolled],
  ['an enrolment with an empty variable', '', enrolled, { PROCONSUL_INVITE: '' }],
])('%s secures an agent', (_, flags, files, variables) => {
  const { config, problems, warnings } = load(flags, files, variables)
  expect([...problems, ...warnings]).toEqual([])
  expect(config).toMatchObject({
    isSecured: true,
    acl: { enabled: true, defaultPolicy: 'deny', replicatesTokens: true },
  })
  if (!config?.server) expect(config).toMatchObject({ datacenter: 'west', dns: { domain: 'internal' } })
  expect(inspect(config, { depth: null }) + JSON.stringify(config)).not.toMatch(/pc[ki]1_/)
})

test('a new key comes first', () => {
  const { config } = load(onServer, { file: `${other}\n${key}\n` })
  expect(settingsOf(config!, enrolmentSettings).clusterKeys.map((each) => each.reveal())).toEqual([
    other,
    key,
  ])
})

const altered = (text: string): string => text.slice(0, 20) + (text[20] === 'A' ? 'B' : 'A') + text.slice(21)

test.each<[string, string, Files, Record<string, string>?]>([
  ['cannot be read: ENOENT', onServer, {}],
  ['cannot be read', '-server -cluster-key-file=', {}],
  ['is empty', onServer, { file: '\n' }],
  ['PROCONSUL_CLUSTER_KEY is empty', '-server', {}, { PROCONSUL_CLUSTER_KEY: '' }],
  ['PROCONSUL_INVITE is empty', '', {}, { PROCONSUL_INVITE: '' }],
  ['save it as UTF-8', onServer, { file: Buffer.from(`\uFEFF${key}`, 'utf16le') }],
  ['was altered', onServer, { file: altered(key) }],
  ['was altered', onHost, { file: altered(invitation) }],
  ['is incomplete', onHost, { file: invitation.slice(0, -9) }],
  ['does not begin with pck1_', onServer, { file: Buffer.alloc(32).toString('base64') }],
  ['is an invitation', onServer, { file: invitation }],
  ['is a cluster key, which only servers may have', onHost, { file: key }],
  ['has 3 entries', onServer, { file: [key, other, newClusterKey()].join('\n') }],
  ['takes the name of a file', `-server -cluster-key-file=${key}`, {}],
  ['are both set', onServer, { file: key }, { PROCONSUL_CLUSTER_KEY: key }],
  ['is only for servers', '-cluster-key-file=@/file', { file: key }],
  ['is for client agents', `-server ${onHost}`, { file: invitation }],
  ['would open it to everyone', '-server', { 'data/cluster-key.json': '{}' }],
  ['would open it to everyone', '-server', enrolled],
  ['this host is not enrolled', '', { 'data/host/key.pem': '' }],
  ['this host is not enrolled', '', { 'data/cluster-key.json': '{}' }],
  ['is damaged; delete it', '', { 'data/host/enrolment.json': '{"token":"pci1_' }],
  ['servers have "west"', `${onHost} -datacenter=east`, { file: invitation }],
  ['-dev keeps nothing on disk', `-dev ${onServer}`, { file: key }],
  ['encrypt does not go', `${onHost} -encrypt=${Buffer.alloc(32).toString('base64')}`, { file: invitation }],
  ['"allow" does not go', `${onServer} -hcl=acl { default_policy = "allow" }`, { file: key }],
  ['acl.enabled = false does not go', `${onServer} -hcl=acl { enabled = false }`, { file: key }],
  ['ca_file does not go', `${onServer} -hcl=tls { internal_rpc { ca_file = "ca" } }`, { file: key }],
  ['allow_tls does not go', `${onServer} -hcl=auto_encrypt { allow_tls = true }`, { file: key }],
  ['accept_consul_agents does not go', `${onServer} -hcl=accept_consul_agents = true`, { file: key }],
  [
    'encrypt_verify_incoming = false does not go',
    `${onServer} -hcl=encrypt_verify_incoming = false`,
    { file: key },
  ],
])('the start is refused with "%s", and no secret is shown', (message, flags, files, variables) => {
  const { problems } = load(flags, files, variables)
  expect(problems).toEqual([expect.stringContaining(message)])
  expect(problems.join()).not.toMatch(/pc[ki]1_\w/)
})

test('derived secrets never change', () => {
  const fixed = new ClusterKey('pck1_AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQFyzW6E')
  expect([
    fixed.fingerprint,
    fixed.lanKey('dc1', 'salt'),
    fixed.wanKey,
    fixed.token('operator'),
    fixed.voucher('i', 'n', 'k'),
  ]).toEqual([
    'afa9123d',
    '/sLJVYv6NWphmq0VYOGNkS0Jy0zhpLl1UcovrcgE3SE=',
    'fNAyfUoH5GboW93LwUKhNILlSuGMmSgMcB4Qr+8ZXHM=',
    '0f367db6-c6b1-ce17-fdbc-5ce3b2a771c3',
    'QAXobhxbFBN095nysXbBeXtgqMJvSqRC_PBXQGo9Nak',
  ])
  expect(new Authority(fixed).certificate).toContain(
    'MAUGAytlcANBAMcodgErGVqQZEcsrkMH+DCc+rJlBICoDkh5TPsAUw4avu6/WWqO',
  )
})
