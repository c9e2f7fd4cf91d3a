/** What commands print for answers recorded from Consul; texts and exit codes are Consul's. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

const id = '55a061af-9a6d-9747-2c0a-19e778904ade'
const serverTags = { role: 'consul', build: '1.22.0:abc', vsn: '2', dc: 'dc1', segment: '' }
const clientTags = { role: 'node', build: '1.22.0:abc', vsn: '2', dc: 'dc1', segment: '' }
const value = (text: string): string => Buffer.from(text).toString('base64')
const pair = { LockIndex: 0, Key: 'dir/x', Flags: 7, Value: value('hello'), CreateIndex: 15, ModifyIndex: 16 }
const empty = {
  LockIndex: 1,
  Key: 'dir/y',
  Flags: 0,
  Value: null,
  CreateIndex: 17,
  ModifyIndex: 17,
  Session: id,
}
const node = {
  ID: id,
  Node: 'srv',
  Address: '10.0.0.1',
  Datacenter: 'dc1',
  TaggedAddresses: { wan: 'b', lan: 'a' },
  Meta: {},
}

const answers: Answers = {
  'GET /v1/agent/members?segment=_all': [
    200,
    [
      { Name: 'a-client', Addr: '10.0.0.9', Port: 8301, Status: 4, Tags: clientTags },
      { Name: 'srv-2', Addr: 'fd00::2', Port: 8301, Status: 1, Tags: serverTags },
      { Name: 'srv-1', Addr: '10.0.0.1', Port: 8301, Status: 1, Tags: serverTags },
    ],
  ],
  'GET /v1/agent/members?wan=1': [200, []],
  'PUT /v1/agent/join/10.0.0.1': [200, ''],
  'PUT /v1/agent/join/10.0.0.2': [500, 'i/o timeout'],
  'PUT /v1/agent/leave': [200, ''],
  'PUT /v1/agent/force-leave/a%20b?prune=1': [200, ''],
  'PUT /v1/agent/force-leave/nobody': [500, "agent: No node found with name 'nobody'"],
  'GET /v1/agent/self': [200, { Stats: { raft: { term: '2', state: 'Leader' }, agent: { checks: '0' } } }],
  'GET /v1/kv/dir/x': [200, [pair]],
  'GET /v1/kv/dir/x?stale': [200, [pair]],
  'GET /v1/kv/missing': [404, ''],
  'GET /v1/kv/missing?recurse': [404, ''],
  'GET /v1/kv/dir?recurse': [200, [pair, empty]],
  'GET /v1/kv/dir?keys&separator=%2F': [200, ['dir/']],
  'GET /v1/kv/dir?keys': [200, ['dir/x', 'dir/y']],
  'GET /v1/kv/dir%2F%2Fx?stale': [301, '/v1/kv/dir/x?stale'],
  'GET /v1/kv/x?dc=nope': [500, 'No path to datacenter'],
  'GET /v1/kv/in/big': [404, ''],
  'GET /v1/kv/a': [404, ''],
  'GET /v1/kv/dir': [404, ''],
  'PUT /v1/kv/a%20b/c': [200, 'true'],
  'PUT /v1/kv/a?flags=7': [200, 'true'],
  'GET /v1/kv/big?recurse': [
    200,
    '[{"LockIndex":0,"Key":"big","Flags":18446744073709551615,"Value":"aGk=","CreateIndex":1,"ModifyIndex":2}]',
  ],
  'PUT /v1/kv/in/big?flags=18446744073709551615': [200, 'true'],
  'PUT /v1/kv/a?cas=0': [200, 'false'],
  'PUT /v1/kv/a?acquire=s1': [200, 'true'],
  'PUT /v1/kv/a?release=s1': [200, 'false'],
  'DELETE /v1/kv/a': [200, 'true'],
  'DELETE /v1/kv/a?cas=1': [200, 'false'],
  'DELETE /v1/kv/dir?recurse': [200, 'true'],
  'GET /v1/catalog/nodes': [200, [node]],
  'GET /v1/catalog/nodes?node-meta=rack%3Aa1': [200, []],
  'GET /v1/catalog/nodes?filter=Meta.rack%20%3D%3D%20a1': [200, []],
  'GET /v1/agent/members?segment=_all&filter=Tags.role%20%3D%3D%20node': [200, []],
  'GET /v1/catalog/service/web': [200, [node, node]],
  'GET /v1/catalog/services': [200, { web: ['v2', 'a'], consul: [] }],
  'GET /v1/catalog/node/srv': [
    200,
    {
      Node: node,
      Services: { 'web-1': { Service: 'web', Tags: ['a'] }, 'web-2': { Service: 'web', Tags: ['b'] } },
    },
  ],
  'GET /v1/catalog/node/nope': [200, null],
  'GET /v1/catalog/datacenters': [200, ['dc1', 'dc2']],
  'PUT /v1/agent/service/register': [200, ''],
  'PUT /v1/agent/service/register?dc=dc2&stale': [200, ''],
  'GET /v1/agent/checks': [
    200,
    {
      _node_maintenance: { Node: 'srv', ServiceID: '', Notes: 'new disks' },
      '_service_maintenance:web-1': { Node: 'srv', ServiceID: 'web-1', Notes: 'old code' },
      serfHealth: { Node: 'srv', ServiceID: '', Notes: '' },
    },
  ],
  'PUT /v1/agent/maintenance?enable=true&reason=new%20disks': [200, ''],
  'PUT /v1/agent/service/maintenance/web-1?enable=false': [200, ''],
  'PUT /v1/agent/service/deregister/web-1': [200, ''],
  'GET /v1/operator/raft/configuration': [
    200,
    {
      Servers: [
        {
          ID: 'i1',
          Node: 'srv-1',
          Address: '10.0.0.1:8300',
          Leader: true,
          ProtocolVersion: '3',
          Voter: true,
          LastIndex: 42,
        },
        {
          ID: 'i2',
          Node: 'srv-2',
          Address: '10.0.0.2:8300',
          Leader: false,
          ProtocolVersion: '3',
          Voter: true,
          LastIndex: 41,
        },
        {
          ID: 'i3',
          Node: 'srv-3',
          Address: '10.0.0.3:8300',
          Leader: false,
          ProtocolVersion: '3',
          Voter: false,
          LastIndex: 2,
        },
      ],
    },
  ],
}

const flagsMax = '18446744073709551615'
const agent = new RecordedAgent(answers)
let folder: string
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-cli-'))
  writeFileSync(join(folder, 'value'), 'from a file')
  writeFileSync(join(folder, 'web.json'), '{"service": {"name": "web", "id": "web-1", "port": 80}}')
  writeFileSync(join(folder, 'web.hcl'), 'service {\n  name = "web"\n  checks { ttl = "10s" }\n}\n')
  writeFileSync(join(folder, 'body.json'), '{"Name": "web", "ID": "web-1", "Port": 80}')
  writeFileSync(join(folder, 'shown.json'), '{"Service": "web", "ID": "web-1", "Port": 80}')
  await agent.start()
})
beforeEach(() => void (agent.asked.length = 0))
afterAll(async () => {
  await agent.stop()
  rmSync(folder, { recursive: true })
})

const run = (...argv: string[]) => runWith(argv, { environment: { CONSUL_HTTP_ADDR: agent.address } })
const lines = (...text: string[]): string => text.map((line) => `${line}\n`).join('')

describe('results go to stdout, with exit code 0', () => {
  test.each<[string[], string]>([
    [
      ['members'],
      lines(
        'Node      Address         Status  Type    Build   Protocol  DC   Partition  Segment',
        'srv-1     10.0.0.1:8301   alive   server  1.22.0  2         dc1  default    <all>',
        'srv-2     [fd00::2]:8301  alive   server  1.22.0  2         dc1  default    <all>',
        'a-client  10.0.0.9:8301   failed  client  1.22.0  2         dc1  default    <default>',
      ),
    ],
    [
      ['members', '-detailed', '-status=(?i)^FAILED'],
      lines(
        'Node      Address        Status  Tags',
        'a-client  10.0.0.9:8301  failed  build=1.22.0:abc,dc=dc1,role=node,segment=<default>,vsn=2',
      ),
    ],
    [['join', '10.0.0.1'], lines('Successfully joined cluster by contacting 1 nodes.')],
    [['leave'], lines('Graceful leave complete')],
    [['force-leave', '-prune', 'a b'], ''],
    [['info'], lines('agent:', '\tchecks = 0', 'raft:', '\tstate = Leader', '\tterm = 2')],
    [['kv', 'get', 'dir/x'], lines('hello')],
    [['kv', 'get', '/dir/x'], lines('hello')],
    [['kv', 'get', '-stale', 'dir/x'], lines('hello')],
    [['kv', 'get', '-stale', 'dir//x'], lines('hello')],
    [['kv', 'get', '-namespace=', '-partition', '', 'dir/x'], lines('hello')],
    [['kv', 'get', '-base64', 'dir/x'], lines('aGVsbG8=')],
    [['kv', 'get', '-keys', 'dir'], lines('dir/')],
    [['kv', 'get', '-keys', '-separator=', 'dir'], lines('dir/x', 'dir/y')],
    [['kv', 'list', 'dir'], lines('dir/x', 'dir/y')],
    [['kv', 'get', '-recurse', 'dir'], lines('dir/x:hello', 'dir/y:')],
    [['kv', 'get', '-recurse', 'missing'], ''],
    [
      ['kv', 'get', '-recurse', '-detailed', 'dir'],
      lines(
        'CreateIndex      15',
        'Flags            7',
        'Key              dir/x',
        'LockIndex        0',
        'ModifyIndex      16',
        'Session          -',
        'Value            hello',
        '',
        'CreateIndex      17',
        'Flags            0',
        'Key              dir/y',
        'LockIndex        1',
        'ModifyIndex      17',
        `Session          ${id}`,
        'Value',
      ),
    ],
    [['kv', 'export', 'missing'], lines('[]')],
    [
      ['kv', 'export', 'big'],
      lines('[', '\t{', '\t\t"key": "big",', `\t\t"flags": ${flagsMax},`, '\t\t"value": "aGk="', '\t}', ']'),
    ],
    [
      ['kv', 'import', '-prefix=in', `[{"key":"big","flags":${flagsMax},"value":"aGk="}]`],
      lines('Imported: in/big'),
    ],
    [['kv', 'import', '[{"LockIndex":0,"Key":"a","Flags":7,"Value":null}]'], lines('Imported: a')],
    [['kv', 'put', 'a b/c', '1'], lines('Success! Data written to: a b/c')],
    [['kv', 'put', '-flags=7', 'a', '-1'], lines('Success! Data written to: a')],
    [['kv', 'put', '-acquire', '-session=s1', 'a'], lines('Success! Lock acquired on: a')],
    [['kv', 'delete', 'a'], lines('Success! Deleted key: a')],
    [['kv', 'delete', '-recurse', 'dir'], lines('Success! Deleted keys with prefix: dir')],
    [['catalog', 'nodes'], lines('Node  ID        Address   DC', 'srv   55a061af  10.0.0.1  dc1')],
    [
      ['catalog', 'nodes', '-service=web'],
      lines('Node  ID        Address   DC', 'srv   55a061af  10.0.0.1  dc1'),
    ],
    [
      ['catalog', 'nodes', '-detailed'],
      lines(
        'Node  ID                                    Address   DC   TaggedAddresses  Meta',
        `srv   ${id}  10.0.0.1  dc1  lan=a, wan=b`,
      ),
    ],
    [['catalog', 'services'], lines('consul', 'web')],
    [['catalog', 'services', '-tags'], lines('consul', 'web         a,v2')],
    [['catalog', 'services', '-tags', '-node=srv'], lines('web      a,b')],
    [['catalog', 'datacenters'], lines('dc1', 'dc2')],
    [['services', 'register', '-name=web', '-port=80'], lines('Registered service: web')],
    // As scripts for Consul may have it, though neither flag changes anything.
    [['services', 'register', '-name=web', '-datacenter=dc2', '-stale'], lines('Registered service: web')],
    [['services', 'deregister', '-id=web-1'], lines('Deregistered service: web-1')],
    [
      ['maint'],
      'Node:\n  Name:   srv\n  Reason: new disks\n\nService:\n  ID:     web-1\n  Reason: old code\n\n',
    ],
    [['maint', '-enable', '-reason', 'new disks'], lines('Node maintenance is now enabled')],
    [['maint', '-disable', '-service=web-1'], lines('Service maintenance is now disabled for "web-1"')],
    [
      ['operator', 'raft', 'list-peers'],
      lines(
        'Node   ID  Address        State     Voter  RaftProtocol  Commit Index  Trails Leader By',
        'srv-1  i1  10.0.0.1:8300  leader    true   3             42            -',
        'srv-2  i2  10.0.0.2:8300  follower  true   3             41            1 commit',
        'srv-3  i3  10.0.0.3:8300  follower  false  3             2             40 commits',
      ),
    ],
  ])('%j', async (argv, stdout) => {
    expect(await run(...argv)).toEqual({ code: 0, stdout, stderr: '' })
  })
})

describe('refusals go to stderr', () => {
  test.each<[string[], number, string]>([
    [['members', '-status=left'], 2, ''],
    [
      ['members', '-wan'],
      2,
      'Only servers know the members of other datacenters; query a server with -http-addr.',
    ],
    [['members', '-bogus'], 1, 'flag provided but not defined: -bogus'],
    [['join'], 1, 'At least one address to join must be specified.'],
    [
      ['join', '10.0.0.2'],
      1,
      "Error joining address '10.0.0.2': Unexpected response code: 500 (i/o timeout)\nFailed to join any nodes.",
    ],
    [
      ['leave', 'web-1'],
      1,
      "Error found unexpected args: [web-1]; to remove another node, use 'force-leave'",
    ],
    [['force-leave'], 1, 'A single node name must be specified to force leave.'],
    [
      ['force-leave', 'nobody'],
      1,
      "Error force leaving: Unexpected response code: 500 (agent: No node found with name 'nobody')",
    ],
    [['kv', 'get'], 1, 'Error! Missing KEY argument'],
    [['kv', 'get', 'a', '-recurse'], 1, 'Too many arguments (expected 1, got 2)'],
    [['kv', 'get', 'missing'], 1, 'Error! No key exists at: missing'],
    [
      ['kv', 'get', '-datacenter=nope', 'x'],
      1,
      'Error querying Consul agent: Unexpected response code: 500 (No path to datacenter)',
    ],
    [['kv', 'put'], 1, 'Error! Missing KEY argument'],
    [
      ['kv', 'put', '/a', 'b'],
      1,
      "Error! Failed writing data: Invalid key. Key must not begin with a '/': /a",
    ],
    [['kv', 'put', '-cas', 'a', 'b'], 1, 'Error! Did not write to a: CAS failed'],
    [['kv', 'put', '-cas', '-modify-index=0', 'a', 'b'], 1, 'Error! Did not write to a: CAS failed'],
    [['kv', 'put', '-acquire', 'a'], 1, 'Error! Missing -session (required with -acquire and -release)'],
    [['kv', 'put', '-release', '-session=s1', 'a'], 1, 'Error! Did not release lock'],
    [['kv', 'put', '-base64', 'a', '!!'], 1, 'Error! Cannot base 64 decode data; nothing was written'],
    [['kv', 'put', '-flags=x', 'a', 'b'], 1, '-flags=x: expected a whole number such as 3'],
    [['kv', 'import'], 1, 'Error! Missing DATA argument'],
    [
      ['kv', 'import', '[{"key":"a","value":"aGk="},{"key":"b","value":"%%"}]'],
      1,
      'Error base 64 decoding value for key b; nothing was written',
    ],
    [
      ['kv', 'import', '{}'],
      1,
      'Cannot unmarshal data: expected a list such as [{"key": "a", "flags": 0, "value": "aGk="}]',
    ],
    [['version', '-format=yaml'], 1, 'Unknown format: yaml; choose pretty or json'],
    [['watch'], 1, 'Watch type must be specified'],
    [['watch', '-type=key'], 1, 'Must specify a single key to watch'],
    [['watch', '-type=service', '-service=a', '-passingonly=x'], 1, '-passingonly=x: expected true or false'],
    [['exec'], 1, 'Must specify a command to execute'],
    [['exec', '-tag=a', 'x'], 1, 'Cannot provide tag filter without service filter.'],
    [
      ['members', '-ca-file=no.pem'],
      1,
      'Error loading TLS files: -ca-file "no.pem" cannot be read: the file does not exist; correct the path, or create the file',
    ],
    [['kv', 'delete'], 1, 'Error! Missing KEY argument'],
    [['kv', 'delete', '-cas', 'a'], 1, 'Must specify -modify-index with -cas!'],
    [['kv', 'delete', '-cas', '-modify-index=1', 'a'], 1, 'Error! Did not delete key a: CAS failed'],
    [['catalog', 'nodes', 'web'], 1, 'Too many arguments (expected 0, got 1)'],
    [
      ['catalog', 'nodes', '-node-meta=rack=a1'],
      0,
      'No nodes match the given query - try expanding your search.',
    ],
    [
      ['catalog', 'nodes', '-filter=Meta.rack == a1'],
      0,
      'No nodes match the given query - try expanding your search.',
    ],
    [['members', '-filter=Tags.role == node'], 2, ''],
    [
      ['catalog', 'services', '-node=nope'],
      0,
      'No services match the given query - try expanding your search.',
    ],
    [['services', 'register'], 1, 'Service registration requires at least one argument or flags.'],
    [['services', 'deregister'], 1, 'Service deregistration requires at least one argument or -id.'],
    [
      ['services', 'deregister', '-id=a', 'b'],
      1,
      'Service deregistration requires arguments or -id, not both.',
    ],
    [
      ['services', 'register', '-name=a', '-tagged-address=wan=b'],
      1,
      'Invalid Tagged Address: address b: missing port in address',
    ],
    [
      ['services', 'register', '-name=a', '-address=b:80'],
      1,
      'Invalid Service address "b:80": give the port separately, as -port or port',
    ],
    [
      ['services', 'register', 'no.json'],
      1,
      'Error: config: Open failed on no.json. open no.json: no such file or directory',
    ],
    [['maint', '-enable', '-disable'], 1, 'Only one of -enable or -disable may be provided'],
    [['maint', '-reason=x'], 1, 'Reason may only be provided with -enable'],
    [['maint', '-service=x'], 1, 'Service requires either -enable or -disable'],
  ])('%j', async (argv, code, sentence) => {
    expect(await run(...argv)).toEqual({ code, stdout: '', stderr: sentence && `${sentence}\n` })
  })
})

describe('requests of the commands', () => {
  test('a value comes from the argument, from a file, from stdin, or out of base 64', async () => {
    for (const data of ['plain', `@${folder}/value`, '-']) await run('kv', 'put', 'a b/c', data)
    await run('kv', 'put', '-base64', 'a b/c', 'aGk=')
    const bodies = ['plain', 'from a file', 'from stdin', 'hi']
    expect(agent.asked).toEqual(bodies.map((body) => `PUT /v1/kv/a%20b/c ${body}`))
  })

  test('a service is sent as typed, or as its file defines it', async () => {
    await run('services', 'register', '-name=web', '-port=80', '-tag=a', '-tag=b', '-meta=rack=a=1')
    await run('services', 'register', '-name=web', '-kind=odd', '-tagged-address=wan=1.2.3.4:5')
    await run('services', 'register', `${folder}/web.json`)
    await run('services', 'register', `${folder}/web.hcl`)
    await run('services', 'deregister', `${folder}/web.json`)
    await run('services', 'register', `${folder}/body.json`)
    await run('services', 'register', `${folder}/shown.json`)
    await run('services', 'deregister', `${folder}/body.json`)
    expect(agent.asked).toEqual([
      'PUT /v1/agent/service/register {"Name":"web","Port":80,"Tags":["a","b"],"Meta":{"rack":"a=1"}}',
      'PUT /v1/agent/service/register {"Name":"web","Kind":"odd","TaggedAddresses":{"wan":{"Address":"1.2.3.4","Port":5}}}',
      'PUT /v1/agent/service/register {"name":"web","id":"web-1","port":80}',
      'PUT /v1/agent/service/register {"name":"web","checks":[{"ttl":"10s"}]}',
      'PUT /v1/agent/service/deregister/web-1',
      'PUT /v1/agent/service/register {"Name":"web","ID":"web-1","Port":80}',
      'PUT /v1/agent/service/register {"Service":"web","ID":"web-1","Port":80}',
      'PUT /v1/agent/service/deregister/web-1',
    ])
  })

  test('the token comes from flags or the environment, in this order, and from a file first', async () => {
    const file = join(folder, 'value')
    const tokens = { CONSUL_HTTP_ADDR: agent.address, CONSUL_HTTP_TOKEN: 'from-environment' }
    const withFile = { ...tokens, CONSUL_HTTP_TOKEN_FILE: file }
    await runWith(['kv', 'get', 'missing'], { environment: tokens })
    await runWith(['kv', 'get', 'missing'], { environment: withFile })
    await runWith(['kv', 'get', '-token=typed', 'missing'], { environment: withFile })
    await runWith(['kv', 'get', '-token=typed', `-token-file=${file}`, 'missing'], { environment: tokens })
    const sent = ['from-environment', 'from a file', 'typed', 'from a file']
    expect(agent.asked).toEqual(sent.map((token) => `GET /v1/kv/missing ${token}`))
  })

  test('a namespace in the environment is sent, so that writes never go to another one', async () => {
    const environment = { CONSUL_HTTP_ADDR: agent.address, CONSUL_NAMESPACE: 'a', CONSUL_PARTITION: '' }
    await runWith(['kv', 'put', 'x'], { environment })
    expect(agent.asked).toEqual(['PUT /v1/kv/x?ns=a'])
  })

  test('a proxy may have the agent below a path', async () => {
    for (const path of ['', '/', '/consul', '/consul/'])
      await run('leave', `-http-addr=http://${agent.address}${path}`)
    const below = ['', '', '/consul', '/consul'].map((path) => `PUT ${path}/v1/agent/leave`)
    expect(agent.asked).toEqual(below)
  })

  test('the address of the agent comes from a flag, from our variable, or from that of Consul', async () => {
    const nowhere = '127.0.15.1:1'
    const tries = [
      runWith(['leave', `-http-addr=http://${agent.address}`], {
        environment: { PROCONSUL_HTTP_ADDR: nowhere },
      }),
      runWith(['leave'], { environment: { PROCONSUL_HTTP_ADDR: agent.address, CONSUL_HTTP_ADDR: nowhere } }),
    ]
    for (const { code } of await Promise.all(tries)) expect(code).toBe(0)
  })
})

test('an agent out of reach is one line that names the address and how to change it', async () => {
  const address = '127.0.15.1:1'
  expect(await runWith(['members'], { environment: { CONSUL_HTTP_ADDR: address } })).toEqual({
    code: 1,
    stdout: '',
    stderr:
      `Error retrieving members: no answer from an agent at http://${address}: connection refused; ` +
      "start one with 'proconsul agent', or set the address of another with -http-addr or CONSUL_HTTP_ADDR\n",
  })
})

test('TLS can be enabled for addresses with http://, and a missing host means this one', async () => {
  const where = async (address: string, environment = {}): Promise<string | undefined> => {
    const { stderr } = await runWith(['members', `-http-addr=${address}`], { environment })
    return /no answer from an agent at (\S+):/.exec(stderr)?.[1]
  }
  const secure = { CONSUL_HTTP_SSL: 'true' }
  expect(await where('http://127.0.15.1:1', secure)).toBe('https://127.0.15.1:1')
  expect(await where('127.0.15.1:1', secure)).toBe('https://127.0.15.1:1')
  expect(await where(':1')).toBe('http://127.0.0.1:1')
  expect(await where('unix:///nowhere', secure)).toBe('unix:///nowhere')
})

test('an HTTPS request to an HTTP port causes a helpful error', async () => {
  const { stderr } = await run('members', `-http-addr=https://${agent.address}`)
  expect(stderr).toContain(`at https://${agent.address}: it serves HTTP, but the request used HTTPS`)
})

test('a program that is not an agent is recognised', async () => {
  const page = new RecordedAgent({ 'GET /v1/catalog/datacenters': [200, '<html>'] })
  await page.start()
  const { address } = page
  const { code, stderr } = await runWith(['catalog', 'datacenters', `-http-addr=${address}`])
  await page.stop()
  expect(code).toBe(1)
  expect(stderr).toMatch(
    `Error listing datacenters: the program at http://${address} is not an agent: Unexpected token`,
  )
})

test('an invalid address is rejected before a request is sent', async () => {
  const { code, stderr } = await runWith(['members', '-http-addr=ftp://x'])
  expect({ code, stderr }).toEqual({
    code: 1,
    stderr:
      'Error retrieving members: ftp://x is not the address of an agent; ' +
      'use host:port, http://…, https://… or unix:///path\n',
  })
})
