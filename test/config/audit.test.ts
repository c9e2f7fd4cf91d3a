import { expect, test } from 'vitest'
import { client, load, problemsOf, write } from './loading.ts'

const withAudit = (hcl: string): string => `${client} -config-file=${write('audit.hcl', hcl)}`

test('the audit log is configured as in Consul', () => {
  const { config } = load(
    withAudit(`audit {
      enabled = true
      sink "all" { type = "file" format = "json" delivery_guarantee = "best-effort" path = "/a" rotate_bytes = 9 }
      sink "short" { path = "/b" rotate_duration = "1h" rotate_max_files = 2 }
    }`),
  )
  expect(config?.audit).toEqual([
    { path: '/a', rotateMs: 86_400_000, bytesMax: 9, keep: Infinity },
    { path: '/b', rotateMs: 3_600_000, bytesMax: Infinity, keep: 2 },
  ])
  expect(load(withAudit('audit { sink "a" { path = "/a" } }')).config?.audit).toEqual([])
})

test.each([
  ['enabled = true', 'audit: a sink is missing'],
  ['enabled = true sink "a" {}', 'audit: sink "a": path is missing'],
  ['enabled = true sink "a" { path = "/a" type = "socket" }', 'type = "socket": only "file" is supported'],
  [
    'enabled = true sink "a" { path = "/a" rotate_bytes = -1 }',
    'rotate_bytes: expected a non-negative number',
  ],
  ['enabled = true sink "a" { path = "/a" rotate_duration = 5 }', 'rotate_duration: expected a duration'],
  ['enabled = true sink "a" { file = "/a" }', 'sink "a": unknown field file'],
  ['enable = true', 'audit: unknown field enable'],
])('audit { %s } is refused: %s', (hcl, problem) => {
  expect(problemsOf(withAudit(`audit { ${hcl} }`)).join()).toContain(problem)
})
