import { expect, test } from 'vitest'
import { client, load, problemsOf, write } from './loading.ts'

const loaded = (content: unknown) => load(`${client} -config-file=${write('acl.json', content)}`)

test('every setting of the acl section is honoured', () => {
  const { config, warnings } = loaded({
    primary_datacenter: 'east',
    acl: {
      enabled: true,
      trial: true,
      default_policy: 'deny',
      down_policy: 'async-cache',
      token_ttl: '20s',
      policy_ttl: '10s',
      role_ttl: '1m',
      enable_key_list_policy: true,
      enable_token_replication: true,
      enable_token_persistence: true,
      tokens: { initial_management: 'i', agent: 'a' },
    },
  })
  expect(warnings).toEqual([])
  expect(config).toMatchObject({
    primaryDatacenter: 'east',
    acl: {
      enabled: true,
      trial: true,
      defaultPolicy: 'deny',
      downPolicy: 'async-cache',
      cacheMs: 10_000,
      enableKeyListPolicy: true,
      replicatesTokens: true,
      persistsTokens: true,
      isPersistenceRequested: true,
    },
  })
  expect(config?.acl.initialManagement?.reveal()).toBe('i')
  expect(config?.acl.tokens.agent?.reveal()).toBe('a')
})

test('configurations of old releases mean the same', () => {
  const config =
    loaded({
      acl_datacenter: 'west',
      acl_default_policy: 'deny',
      acl_down_policy: 'deny',
      acl_ttl: '5s',
      acl_master_token: 'm',
      acl_token: 't',
      acl_agent_token: 'a',
      acl_agent_master_token: 'r',
      acl_replication_token: 'p',
      acl_enable_key_list_policy: true,
    }).config ?? expect.unreachable()
  const { initialManagement, tokens, ...rest } = config.acl
  expect({ ...rest, primary: config.primaryDatacenter }).toMatchObject({
    primary: 'west',
    enabled: true,
    defaultPolicy: 'deny',
    downPolicy: 'deny',
    cacheMs: 5_000,
    replicatesTokens: true,
    enableKeyListPolicy: true,
  })
  expect(initialManagement?.reveal()).toBe('m')
  expect(Object.entries(tokens).map(([purpose, secret]) => `${purpose}=${secret.reveal()}`)).toEqual([
    'default=t',
    'agent=a',
    'agent_recovery=r',
    'replication=p',
  ])
})

test('master and agent_master are older names of two tokens', () => {
  const { acl } =
    loaded({ acl: { tokens: { master: 'm', agent_master: 'r' } } }).config ?? expect.unreachable()
  expect([acl.initialManagement?.reveal(), acl.tokens.agent_recovery?.reveal()]).toEqual(['m', 'r'])
})

test('secrets are not shown', () => {
  const { config } = loaded({ acl: { tokens: { default: 'hush', initial_management: 'hush' } } })
  expect(JSON.stringify(config)).not.toContain('hush')
})

test.each([
  [
    { default_policy: 'extend-cache' },
    'Unsupported default ACL policy: extend-cache; acl.default_policy can be allow, deny',
  ],
  [
    { down_policy: 'maybe' },
    'Unsupported down ACL policy: maybe; acl.down_policy can be allow, deny, extend-cache, async-cache',
  ],
])('%j is refused', (acl, problem) => {
  expect(problemsOf(`${client} -config-file=${write('bad.json', { acl })}`)).toEqual([problem])
})

test('a deny policy without access control has no effect and causes a warning', () => {
  expect(loaded({ acl_default_policy: 'deny' }).warnings).toEqual([
    'acl.default_policy = "deny": no effect, because acl.enabled is not true, so everything is allowed',
  ])
})
