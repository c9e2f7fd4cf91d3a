import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { AgentConfig } from '../../src/config/config.ts'
import { describeServerPort } from '../../src/config/server-port.ts'
import { Secret } from '../../src/base/secret.ts'

const folder = mkdtempSync(join(tmpdir(), 'server-port-'))
afterAll(() => rmSync(folder, { recursive: true }))

function describe(gossip: object, internalRpc: object = {}, allowTls = false, consulAgents = false): string {
  const config = {
    limits: { consulAgents },
    dataDir: folder,
    gossip: { keepKeyring: true, encryptVerifyIncoming: true, ...gossip },
    tls: { internalRpc, autoEncrypt: { allowTls } },
    acl: { enabled: false },
  }
  const { summary, advice } = describeServerPort(config as unknown as AgentConfig)
  return advice === undefined ? summary : `${summary}; ${advice}`
}

test('shows who can use the server port, and how to improve security', () => {
  const encryptKey = new Secret('key')
  expect(describe({})).toMatch(/^open to everyone, not encrypted; secure a new cluster/)
  expect(describe({ encryptKey })).toMatch(
    /^encrypted, for agents with the gossip key; any host with the gossip/,
  )
  expect(describe({ encryptKey }, {}, false, true)).toBe(
    "encrypted, for agents with the gossip key; Consul's protocol is open without encryption to hosts in the gossip " +
      'pool; give these agents certificates and set verify_incoming, or remove accept_consul_agents when they are replaced',
  )
  expect(describe({ encryptKey, encryptVerifyIncoming: false })).toMatch(/^open to everyone, encrypted for/)
  expect(describe({ encryptKey }, { verifyIncoming: true })).toMatch(
    /certificate; any agent with a certificate/,
  )
  const strict = { verifyIncoming: true, verifyServerHostname: true }
  expect(describe({}, strict)).toBe('encrypted, for agents with a certificate')

  expect(describe({}, strict, true)).toMatch(/^encrypted, but anyone can get a certificate; /)
  expect(describe({ encryptKey }, strict, true)).toBe('encrypted, for agents with a certificate')
  expect(describe({ encryptKey }, strict, true, true)).toMatch(
    /^open to everyone: anyone can get a certificate/,
  )

  mkdirSync(join(folder, 'serf'))
  writeFileSync(join(folder, 'serf', 'local.keyring'), '[]')
  expect(describe({})).toMatch(/^encrypted, for agents with the gossip key/)
})
