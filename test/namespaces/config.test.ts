import { expect, test } from 'vitest'
import { definitionsIn } from '../../src/config/definitions.ts'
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
