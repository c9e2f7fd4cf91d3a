/** Services and checks in configuration files that do something else than their author may think. */
import { expect, test } from 'vitest'
import { client, load, problemsOf, write } from './loading.ts'

function loadFile(name: string, content: string) {
  const { config, problems, warnings } = load(`${client} -config-file=${write(name, content)}`)
  return { definitions: config?.definitions, problems, warnings }
}

test('a service of another partition is refused, or it would overwrite others', () => {
  const content = `services = [{ name = "db", partition = "team-a" }, { name = "db", partition = "team-b" }]`
  const [first = '', second = ''] = problemsOf(`${client} -config-file=${write('ns.hcl', content)}`)
  expect(first).toContain(`Partition is not supported by this version: there is only "default"; got "team-a"`)
  expect(second).toContain('got "team-b"')
  expect(loadFile('default.hcl', `service { name = "db", partition = "default" }`).problems).toEqual([])
})

test('a service on every address is given out under that of the node', () => {
  const { definitions, problems, warnings } = loadFile(
    'any.hcl',
    'service { name = "a", address = "0.0.0.0" }',
  )
  expect(problems).toEqual([])
  expect(definitions?.services[0]?.service.address).toBe('')
  expect(warnings).toEqual([expect.stringContaining('clients cannot connect to "0.0.0.0"')])
})

test('a kind that there is not is left out, as in Consul', () => {
  const { definitions, warnings } = loadFile('kind.hcl', 'service { name = "a", kind = "database" }')
  expect(definitions?.services[0]?.service.kind).toBe('')
  expect(warnings).toEqual([expect.stringContaining('unknown kind "database"')])
})

test.each([
  ['http://10.0.0.1', 'write "10.0.0.1"'],
  ['http://web.example:80/x', 'write "web.example"'],
  ['10.1.2.3:8080', 'write "10.1.2.3"'],
  ['[fd00::5]', 'write "fd00::5"'],
  ['[fd00::5]:80', 'write "fd00::5"'],
  ['unix:///run/a', 'name a host'],
])('address %s causes a warning with: %s', (address, remedy) => {
  const { problems, warnings } = loadFile('address.hcl', `service { name = "a", address = "${address}" }`)
  expect(problems).toEqual([])
  expect(warnings).toEqual([expect.stringContaining(remedy)])
})

test.each(['10.0.0.1', 'fd00::5', '::1', 'web.example', ''])('address %j gets none', (address) => {
  expect(loadFile('address.hcl', `service { name = "a", address = "${address}" }`).warnings).toEqual([])
})

test('a port beside a socket gets a warning', () => {
  const { warnings } = loadFile('socket.hcl', 'service { name = "a", port = 1, socket_path = "/run/a" }')
  expect(warnings).toEqual([expect.stringContaining('remove one of them')])
})

test('an old script field is rejected with its replacement', () => {
  const check = 'check { script = "/bin/true", interval = "10s" }'
  for (const block of [check, `service { name = "a", ${check} }`])
    expect(loadFile('old.hcl', block).problems).toEqual([
      expect.stringMatching(/ in \S+old\.hcl: .*unknown field "Script"; use Args, a list such as/),
    ])
})

test('two checks in one service differ from a list of checks', () => {
  const check = 'check { ttl = "1m" }'
  const { problems } = loadFile('two.hcl', `service {\n name = "a"\n ${check}\n ${check}\n}`)
  expect(problems).toEqual([expect.stringContaining('a list goes into Checks')])
})

test('a check beside a service hints at service_id, if that service has no check', () => {
  const service = 'service { name = "web" }\n'
  const hint = expect.stringContaining('add service_id = "web"')
  const check = (more = ''): string => `check { name = "alive", ttl = "1m" ${more} }`
  expect(loadFile('both.hcl', service + check()).warnings).toEqual([hint])
  expect(loadFile('both.hcl', service + check(', service_id = "web"')).warnings).toEqual([])
  const checked = 'service { name = "web", check { ttl = "1m" } }\n'
  expect(loadFile('both.hcl', checked + check()).warnings).toEqual([])
  const [one, other] = [write('service.hcl', service), write('check.hcl', check())]
  expect(load(`${client} -config-file=${one} -config-file=${other}`).warnings).toEqual([])
})

test('a sidecar in a file follows the rules of files, and the keys in its config stay as they are', () => {
  const sidecar = `weights { passing = 2 }
    proxy {
      config { timeout = 5, paths { a = 1 } }
      upstreams { destination_name = "db", local_bind_port = 1 }
      upstreams { destination_name = "cache", local_bind_port = 2 }
      expose { checks = true }
    }`
  const { definitions, problems } = loadFile(
    'sidecar.hcl',
    `service { name = "a", connect { sidecar_service { ${sidecar} } } }`,
  )
  expect(problems).toEqual([])
  expect(definitions?.services[0]?.sidecar?.service).toMatchObject({
    weights: { passing: 2, warning: 1 },
    proxy: {
      config: { timeout: 5, paths: { a: 1 } },
      upstreams: [{ destinationName: 'db' }, { destinationName: 'cache' }],
      expose: { checks: true },
    },
  })
})

test('a proxy that an agent cannot serve keeps it from starting', () => {
  const content = 'service { name = "a", connect { sidecar_service { proxy { mode = "transparent" } } } }'
  expect(loadFile('transparent.hcl', content).problems).toEqual([])
  const direct = content.replace('mode = "transparent"', 'transparent_proxy { dialed_directly = true }')
  expect(loadFile('dialed.hcl', direct).problems).toEqual([
    expect.stringContaining('DialedDirectly is not supported'),
  ])
})
