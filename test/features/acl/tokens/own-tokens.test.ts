import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { OwnTokens } from '../../../../src/features/acl/tokens/own-tokens.ts'
import type { AclConfig } from '../../../../src/features/acl/settings.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { Secret } from '../../../../src/base/secret.ts'

const folders: string[] = []
afterAll(() => folders.forEach((folder) => rmSync(folder, { recursive: true })))

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-tokens-'))
  folders.push(folder)
  return folder
}

const secrets = (tokens: Record<string, string>): AclConfig['tokens'] =>
  Object.fromEntries(Object.entries(tokens).map(([purpose, text]) => [purpose, new Secret(text)]))

function open(
  tokens: Record<string, string>,
  dataDir?: string,
  isPersistenceRequested = false,
): Promise<OwnTokens> {
  const acl = {
    persistsTokens: dataDir !== undefined,
    isPersistenceRequested,
    tokens: secrets(tokens),
  } as AclConfig
  return OwnTokens.open({ acl, dataDir }, log)
}

test('the default token replaces most missing ones', async () => {
  const tokens = await open({ default: 'd', dns: 'n' })
  expect(tokens.get('agent')).toBe('d')
  expect(tokens.get('config_file_service_registration')).toBe('d')
  expect(tokens.get('dns')).toBe('n')
  expect(tokens.get('replication')).toBe('')
  expect(tokens.get('agent_recovery')).toBe('')
})

test('no secret at all is not the token for emergencies', async () => {
  expect((await open({})).isRecovery('')).toBe(false)
  const tokens = await open({ agent_recovery: 'r' })
  expect([tokens.isRecovery('r'), tokens.isRecovery('R'), tokens.isRecovery('')]).toEqual([
    true,
    false,
    false,
  ])
})

test('tokens that were set survive a restart and win over the configuration', async () => {
  const folder = newFolder()
  const first = await open({ agent: 'configured' }, folder)
  let changes = 0
  first.onChange(() => changes++)
  await Promise.all([first.set('agent', 'a1'), first.set('agent', 'a2'), first.set('dns', 'n')])
  expect(changes).toBe(3)
  const again = await open({ agent: 'configured', default: 'd' }, folder)
  expect([again.get('agent'), again.get('dns'), again.get('default')]).toEqual(['a2', 'n', 'd'])
  expect(statSync(join(folder, 'acl-tokens.json')).mode & 0o777).toBe(0o600)
})

test('a token that was cleared does not return with a restart', async () => {
  const folder = newFolder()
  await (await open({ default: 'd' }, folder)).set('default', '')
  expect((await open({ default: 'd' }, folder)).get('default')).toBe('')
})

test('a file of Consul is understood', async () => {
  const folder = newFolder()
  writeFileSync(join(folder, 'acl-tokens.json'), '{"agent_master":"m","default":"d"}')
  const tokens = await open({}, folder, true)
  expect([tokens.get('agent_recovery'), tokens.get('default')]).toEqual(['m', 'd'])
})

test.each([
  ['stays the same', { agent: 'old' }, [{ agent: 'old' }], 'set'],
  ['changes', { agent: 'old' }, [{ agent: 'new' }], 'new'],
  ['is added', {}, [{ agent: 'new' }], 'new'],
  ['is removed', { agent: 'old' }, [{}], 'set'],
  ['changes, and changes back', { agent: 'old' }, [{ agent: 'new' }, { agent: 'old' }], 'old'],
  ['has a changed neighbour', { agent: 'old' }, [{ agent: 'old', default: 'new' }], 'set'],
])(
  'if the configured token %s, the newer one applies after a restart or a reload',
  async (_, first, later, expected) => {
    const [restarted, reloaded] = [newFolder(), newFolder()]
    await (await open(first, restarted)).set('agent', 'set')
    const running = await open(first, reloaded)
    await running.set('agent', 'set')
    for (const tokens of later) {
      await open(tokens, restarted)
      running.reconfigure({ tokens: secrets(tokens) } as AclConfig)
    }
    // This write follows those of the reloads.
    await running.set('dns', 'n')
    const last = later.at(-1) ?? {}
    const agents = [running, await open(last, restarted), await open(last, reloaded)]
    expect(agents.map((each) => each.get('agent'))).toEqual([expected, expected, expected])
  },
)

test('a file of an earlier release applies only with the setting, and then yields to the next change', async () => {
  const folder = newFolder()
  writeFileSync(join(folder, 'acl-tokens.json'), '{"agent":"stored"}')
  expect((await open({ agent: 'old' }, folder)).get('agent')).toBe('old')
  expect((await open({ agent: 'old' }, folder, true)).get('agent')).toBe('stored')
  expect((await open({ agent: 'new' }, folder, true)).get('agent')).toBe('new')
})

test('a damaged file is named and left alone', async () => {
  const folder = newFolder()
  const file = join(folder, 'acl-tokens.json')
  writeFileSync(file, '{"agent')
  await expect(open({}, folder)).rejects.toThrow(`${file} cannot be read`)
  expect(readFileSync(file, 'utf8')).toBe('{"agent')
})

test('a reload takes a configured token that changed, and keeps the others that were set', async () => {
  const tokens = await open({ agent: 'old', default: 'same' })
  await tokens.set('agent', 'set')
  await tokens.set('default', 'set too')
  let changes = 0
  tokens.onChange(() => changes++)
  const next = { tokens: secrets({ agent: 'new', default: 'same' }) } as AclConfig
  tokens.reconfigure(next)
  expect([tokens.get('agent'), tokens.get('default')]).toEqual(['new', 'set too'])
  tokens.reconfigure(next)
  expect(changes).toBe(1)
})

test('a listener hears only of the tokens that it names', async () => {
  const tokens = await open({})
  let changes = 0
  tokens.onChange(() => changes++, ['agent'])
  await tokens.set('replication', 'set')
  tokens.reconfigure({ tokens: secrets({ dns: 'new' }) } as AclConfig)
  expect(changes).toBe(0)
  await tokens.set('agent', 'set')
  tokens.reconfigure({ tokens: secrets({ agent: 'new' }) } as AclConfig)
  expect(changes).toBe(2)
})
