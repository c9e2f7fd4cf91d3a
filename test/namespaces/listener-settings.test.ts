import { expect, test } from 'vitest'
import { debugConfigOf } from '../../src/agent/debug-config.ts'
import { banner } from '../../src/cli/agent/banner.ts'
import { dangersOf } from '../../src/config/exposure.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { directoryOf } from '../cli/kv/world.ts'
import { configOf } from '../features/docker/world.ts'
import { OpensslAuthority } from '../support/openssl.ts'

const listener = (fields: string) => `namespace_listeners = [{ ${fields} }]\n`
const ofDev = (fields: string) => listener(`namespace = "dev", ${fields}`)

test.each([
  ['default_namespace = "dev"', 'open', 'dev', false],
  ['strict_namespaces = true', 'naming', 'default', false],
  ['strict_namespaces = true default_namespace = ""', 'naming', 'default', false],
  ['strict_namespaces = true default_namespace = "default"', 'fixed', 'default', false],
  ['strict_namespaces_trial = true default_namespace = "dev"', 'fixed', 'dev', true],
  ['strict_namespaces_trial = true strict_namespaces = true', 'naming', 'default', false],
])('%s makes the ports %s', (hcl, kind, namespace, isTrial) => {
  expect(configOf(hcl).portRule).toEqual({ kind, namespace, isTrial })
})

test.each([
  [listener('http = "127.0.0.1:8510"'), 'namespace_listeners[0]: it needs a name'],
  [listener('namespace = "Dev", http = "127.0.0.1:8510"'), 'Invalid namespace "Dev"'],
  [listener('namespace = "dev"'), '"dev" has no address'],
  [ofDev('grpc = "127.0.0.1:8512"'), 'unknown field "grpc"'],
  ...['8510', '"127.0.0.1"', '"localhost:8510"', '"127.0.0.1:70000"', '"unix:///a"'].map((value) => [
    ofDev(`http = ${value}`),
    `http cannot be ${value}; use one IP:PORT`,
  ]),
  [ofDev('http = "127.0.0.1:8500"'), '(dev, http) address 127.0.0.1:8500 already configured for HTTP'],
  [
    ofDev('http = "[::1]:8510", dns = "[::1]:8510"'),
    'already configured for namespace_listeners (dev, http)',
  ],
  [`${ofDev('https = "127.0.0.1:8511"')}tls { https { verify_incoming = true } }`, 'verify_incoming'],
])('%s stops the start', (hcl, problem) => {
  expect(() => configOf(hcl)).toThrow(problem)
})

test('a listener appears wherever the agent describes its ports', () => {
  const config = configOf(
    `${ofDev('http = "0.0.0.0:8510", dns = "127.0.0.1:8610"')}recursors = ["127.0.0.1:8610"]`,
  )
  expect(banner(config)).toContain('HTTP listener: 0.0.0.0:8510 for dev (open to everyone, not encrypted)')
  expect(dangersOf(config).join()).toMatch(/connect to 0.0.0.0:8510 .* namespace_listeners/)
  expect(debugConfigOf(config, 'id')).toMatchObject({
    NamespaceListeners: [{ Addr: '0.0.0.0:8510' }, { Protocol: 'dns' }],
  })
  expect(config.dns.recursors).toEqual([])
})

test.each([
  ['https', true],
  ['http', false],
])("an %s listener makes HTTPS use auto_encrypt's certificate: %s", (protocol, forHttps) => {
  const { file } = new OpensslAuthority(directoryOf({}))
  const hcl = `${ofDev(`${protocol} = "127.0.0.1:8511"`)}auto_encrypt { tls = true } tls { defaults { ca_file = "${file}" } }`
  const flags = ['-bind=127.0.0.1', '-data-dir=unused', `-hcl=${hcl}`]
  const { config, problems, warnings } = loadConfig(flags, { name: 'n1', addresses: [] }, schema)
  expect(problems).toEqual([])
  expect(config?.tls.autoEncrypt).toMatchObject({ forHttps })
  expect(warnings.join()).not.toContain('there is no certificate')
})
