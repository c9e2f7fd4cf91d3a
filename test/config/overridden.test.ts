import { expect, test } from 'vitest'
import { client, load, write } from './loading.ts'

test.each([
  ['a.json', '{"acl": {"enabled": true, "default_policy": "deny"}, "acl": {"down_policy": "deny"}}', ['acl']],
  [
    'a.json',
    '{"http_config": {"block_endpoints": ["/v1/kv"], "block_endpoints": []}}',
    ['http_config.block_endpoints'],
  ],
  ['a.json', '{"service": {"name": "a"}, "service": {"name": "b"}}', ['service']],
  ['a.json', '{"services": [{"name": "a", "port": 1, "port": 2}]}', ['services.port']],
  ['a.json', '{"watches": [{"type": "nodes", "args": ["a"], "args": ["b"]}]}', ['watches.args']],
  [
    'a.json',
    '{"acl": {"default_policy": "deny"}, "ACL": {"default_policy": "allow"}}',
    ['acl.default_policy'],
  ],
  ['a.hcl', 'acl { default_policy = "deny" } acl { default_policy = "allow" }', ['acl.default_policy']],
  ['a.hcl', 'disable_remote_exec = true disable_remote_exec = false', ['disable_remote_exec']],
  ['a.json', '{"log_level": "info", "log_level": "info", "node_meta": {"a": "1", "A": "2"}}', []],
  ['a.hcl', 'service { name = "a" } service { name = "b" } ports { http = 1 } ports { dns = 2 }', []],
  ['a.hcl', 'recursors = ["10.0.0.1"] recursors = ["10.0.0.2"]', []],
])('a value that its own file overrides is a warning: %s %s', (name, text, paths) => {
  const file = write(name, text)
  const { problems, warnings } = load(`${client} -config-file=${file}`)
  expect(problems).toEqual([])
  expect(warnings.filter((warning) => warning.includes('more than once'))).toEqual(
    paths.map(
      (path) => `${file}: ${path} is set more than once, and only the last value is used; write it once`,
    ),
  )
})
