import { expect, test } from 'vitest'
import { definitionsIn } from '../../src/config/definitions.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { configOf } from '../features/docker/world.ts'

test("services and their checks follow the agent's default, but the host's checks stay in default", () => {
  const { definitions } = configOf(`
    default_namespace = "dev"
    services = [{ name = "a" }, { name = "b", namespace = "prod" }, { name = "c", namespace = "default" }]
    checks = [{ name = "disk", ttl = "1m" }, { name = "of-a", ttl = "1m", service_id = "a" }]`)
  const placed = [undefined, 'dev', 'prod'].map((name) => definitionsIn(definitions, name))
  expect(
    placed.map(({ services, checks }) =>
      [...services.map(({ service }) => service), ...checks].map(({ name }) => name),
    ),
  ).toEqual([['c', 'disk'], ['a', 'of-a'], ['b']])
})

test.each(['namespace = "default"', 'service_id = "a"'])('an alias check with %s is unambiguous', (field) => {
  const hcl = `default_namespace = "dev"\ncheck { name = "c", alias_service = "db", ${field} }`
  expect(configOf(hcl).definitions.checks).toHaveLength(1)
})

test.each([
  ['default_namespace = "Dev"', 'default_namespace: Invalid namespace "Dev"'],
  ['service { name = "a", namespace = "../a" }', 'Invalid namespace "../a"'],
  [
    'default_namespace = "dev"\nservice { name = "a", port = 1, connect { sidecar_service {} } }',
    'is part of the mesh',
  ],
  ['service { name = "a", namespace = "dev", port = 1, connect { native = true } }', 'is part of the mesh'],
  [
    'default_namespace = "dev"\ncheck { name = "c", alias_service = "db" }',
    'would look for "db" in the namespace default',
  ],
  ['check { name = "disk", ttl = "1m", namespace = "dev" }', 'applies in all namespaces'],
  [
    'watches = [{ type = "event", namespace = "dev", args = ["true"] }]',
    'event exists only in the namespace default',
  ],
  ['watches = [{ type = "nodes", namespace = "*", args = ["true"] }]', 'Invalid namespace "*"'],
])('%s is refused', (hcl, problem) => {
  expect(() => configOf(hcl)).toThrow(problem)
})

const watchOf = (fields: string) => `watches = [{ ${fields}, args = ["cat"] }]`

test.each([
  ['service { name = "a" }', 'service "a"'],
  ['services = [{ name = "a", namespace = "" }]', 'service "a"'],
  ['service { name = "a", meta { namespace = "dev" } }', 'service "a"'],
  ['check { name = "c", ttl = "1m", service_id = "a" }', 'check "c"'],
  [watchOf('type = "key", key = "k"'), 'watch {"type":"key","key":"k"}'],
  [watchOf('type = "nodes", namespace = ""'), 'watch {"type":"nodes"}'],
  ['service { name = "a", namespace = "default", check { ttl = "1m" } }', ''],
  ['check { name = "c", ttl = "1m", service_id = "a", namespace = "prod" }', ''],
  ['check { name = "disk", ttl = "1m" }', ''],
  [watchOf('type = "nodes", namespace = "prod"'), ''],
  [watchOf('type = "event"'), ''],
  [watchOf('type = "connect_roots"'), ''],
  [watchOf('type = "connect_leaf", service = "a"'), ''],
  [watchOf('type = "health_changes"'), ''],
])('in %s, only a naming agent misses the namespace of [%s]', (hcl, what) => {
  const complaintsWith = (guard: string) => {
    const flags = ['-dev', `-hcl=${guard}`, `-hcl=${hcl}`]
    const { problems, warnings } = loadConfig(flags, { name: 'n1', addresses: [] }, schema)
    return [problems, warnings.filter((each) => each.includes('namespace'))]
  }
  const expected = what ? [expect.stringContaining(`${what} in -hcl has no namespace`)] : []
  expect(complaintsWith('strict_namespaces = true')).toEqual([expected, []])
  expect(complaintsWith('strict_namespaces_trial = true')).toEqual([[], expected])
  expect(complaintsWith('strict_namespaces = true default_namespace = "dev"')).toEqual([[], []])
})
