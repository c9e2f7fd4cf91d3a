/** Values that reload, but are derived from a setting that needs a restart. */
import { expect, test } from 'vitest'
import type { AgentConfig } from '../../src/config/config.ts'
import { settingsOf } from '../../src/config/feature-settings.ts'
import { loadConfig } from '../../src/config/load.ts'
import { awaitingRestart, reloaded } from '../../src/config/reload.ts'
import { aclSettings } from '../../src/features/acl/settings.ts'
import { schema } from '../../src/features/features.ts'
import { client, host } from './loading.ts'

function reload(before: string, after: string) {
  const atStart = loadConfig([client, '-hcl', before], host, schema)
  expect(atStart.problems).toEqual([])
  const running = atStart.config as AgentConfig
  const { config, given, problems, warnings } = loadConfig([client, '-hcl', after], host, schema, running)
  const awaiting = awaitingRestart(atStart.given, given)
  return { running, config: config && reloaded(running, config), awaiting, problems, warnings }
}

const home = (name: string): string => `default_namespace = "${name}"`
const web = 'service { name = "web" port = 80 }'
const inMesh = 'service { name = "web" port = 80 connect { sidecar_service {} } }'
const recursor = 'recursors = ["127.0.0.1:8600"]'

test.each([
  [web, home('dev'), home('prod')],
  [web, '', home('dev')],
  [web, home('dev'), ''],
  ['service { name = "web" namespace = "prod" }', home('dev'), home('prod')],
  ['check { name = "up" service_id = "web" ttl = "5s" }', home('dev'), home('prod')],
  ['check { name = "disk" ttl = "5s" }', home('dev'), home('prod')],
  ['watches = [{ type = "key" key = "k" args = ["cat"] }]', home('dev'), home('prod')],
  [recursor, '', 'ports { dns = 53 }'],
  [recursor, 'ports { dns = 53 }', ''],
  [recursor, '', 'addresses { dns = "10.0.0.4" }'],
  [recursor, '', 'client_addr = "10.0.0.4"'],
])('%s stays as it is when [%s] becomes [%s]', (same, before, after) => {
  const { running, config, awaiting } = reload(`${before} ${same}`, `${after} ${same}`)
  expect(config).toEqual(running)
  expect(awaiting).toHaveLength(1)
})

test('a service that is added with the new default starts in the running one', () => {
  const { config } = reload(home('dev'), `${home('prod')} ${web}`)
  expect(config?.definitions.services).toMatchObject([{ namespace: 'dev', service: { name: 'web' } }])
})

test.each([
  ['the running agent', home('dev'), inMesh, /"web".*restart the agent instead$/],
  ['the next start', inMesh, `${home('dev')} ${inMesh}`, /^Failed to register service "web"/],
  ['any agent', home('dev'), home('No!'), /^default_namespace: /],
])('files that do not fit %s are refused', (_, before, after, problem) => {
  const { config, problems } = reload(before, after)
  expect(config).toBeUndefined()
  expect(problems.join()).toMatch(problem)
})

test('a reload gives each warning once', () => {
  expect(reload('', recursor).warnings.filter((text) => text.startsWith('recursors'))).toHaveLength(1)
})

test('the replication token also reloads under its older name', () => {
  const { config } = reload('acl_replication_token = "old"', 'acl_replication_token = "new"')
  expect(settingsOf(config as AgentConfig, aclSettings).tokens.replication?.reveal()).toBe('new')
})
