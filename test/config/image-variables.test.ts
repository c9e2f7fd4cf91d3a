/** The variables of Consul's images count however the agent is started. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { Variables } from '../../src/config/image-variables.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { runWith } from '../cli/fake-environment.ts'

const root = mkdtempSync(join(tmpdir(), 'proconsul-variables-'))
afterAll(() => rmSync(root, { recursive: true }))
const [folder, file] = [join(root, 'config'), join(root, 'own.hcl')]
mkdirSync(folder)
writeFileSync(join(folder, 'z.hcl'), 'node_name = "folder"')
writeFileSync(file, 'node_name = "file"')

const key = btoa('k'.repeat(32))
const load = (flags: readonly string[], variables: Variables) =>
  loadConfig(['-dev', ...flags], { name: 'x', addresses: [], variables }, schema)

test.each([
  [[], 'variable'],
  [[`-config-dir=${folder}/`], 'variable'],
  [[`-config-dir=${folder}`, `-config-file=${file}`], 'file'],
  [[`-config-dir=${folder}`, `-config-dir=${folder}`], 'variable'],
  [['-node=flag'], 'flag'],
])("CONSUL_LOCAL_CONFIG wins only over the image's folder: %#", (flags, nodeName) => {
  const variables = { CONSUL_CONFIG_DIR: folder, CONSUL_LOCAL_CONFIG: '{"node_name": "variable"}' }
  expect(load(flags, variables).config?.nodeName).toBe(nodeName)
})

test.each([
  { CONSUL_GOSSIP_ENCRYPTION_KEY: key },
  { CONSUL_GOSSIP_ENCRYPTION_KEY_FILE: '/run/secrets/key' },
  { CONSUL_GOSSIP_ENCRYPTION: 'yes' },
])('%j needs a key in the configuration', (variables) => {
  expect(load([], variables).problems).toEqual([expect.stringContaining(`${Object.keys(variables)[0]} `)])
  expect(load([`-encrypt=${key}`], variables).problems).toEqual([])
  expect(load([], { ...variables, CONSUL_LOCAL_CONFIG: `encrypt = "${key}"` }).problems).toEqual([])
})

test('variables that ask for no encryption need no key', () => {
  expect(load([], { CONSUL_GOSSIP_ENCRYPTION: 'no', CONSUL_GOSSIP_ENCRYPTION_KEY: '' }).problems).toEqual([])
})

test.each([
  [{ CONSUL_LOCAL_CONFIG: '{"acl": ' }, 'failed to parse CONSUL_LOCAL_CONFIG'],
  [{ CONSUL_GOSSIP_ENCRYPTION_KEY: key }, 'pass the key as -encrypt'],
])('the agent command itself reads them, and does not start with %j', async (environment, problem) => {
  expect(await runWith(['agent', '-dev'], { environment })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(problem),
  })
})
