import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { RecordedAgent, runWith } from './fake-environment.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-acl-'))
afterAll(() => rmSync(folder, { recursive: true }))

const accessor = '4be56c77-8244-4c7d-b08c-667b8c71baed'
const policyId = 'b6b856da-5193-4e78-845a-7d61ca8371ba'
const roleId = 'c630d4ef-6a2b-4e5b-9f0c-1d2e3f405162'
const stamps = { Hash: 'q83v', CreateIndex: 7, ModifyIndex: 9 }
const token = {
  AccessorID: accessor,
  SecretID: '869c6e91-4de9-4dab-b56e-87548435f9c6',
  Description: 'web on host 7',
  Policies: [{ ID: policyId, Name: 'shop' }],
  Roles: [{ ID: roleId, Name: 'team' }],
  ServiceIdentities: [{ ServiceName: 'web' }, { ServiceName: 'db', Datacenters: ['east', 'west'] }],
  NodeIdentities: [{ NodeName: 'n1', Datacenter: 'east' }],
  TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { Name: 'api' } }],
  Local: false,
  CreateTime: '2026-05-22T18:52:31.25Z',
  ...stamps,
}
const policy = {
  ID: policyId,
  Name: 'shop',
  Description: 'for the shop',
  Rules: 'key_prefix "shop/" {\n  policy = "write"\n}',
  Datacenters: ['east'],
  ...stamps,
}
const role = {
  ID: roleId,
  Name: 'team',
  Description: '',
  Policies: [{ ID: policyId, Name: 'shop' }],
  ...stamps,
}
const method = {
  Name: 'k8s',
  Type: 'kubernetes',
  Description: 'pods',
  MaxTokenTTL: '1h0m0s',
  Config: { Host: 'https://10.0.0.1', CACert: 'PEM', ServiceAccountJWT: 'J' },
  CreateIndex: 7,
  ModifyIndex: 9,
}
const rule = {
  ID: '6e1f0a5e-1111-4222-8333-444455556666',
  Description: '',
  AuthMethod: 'k8s',
  BindType: 'templated-policy',
  BindName: 'builtin/service',
  BindVars: { Name: '${serviceaccount.name}' },
  Selector: '',
  CreateIndex: 7,
  ModifyIndex: 9,
}
const expanded = {
  ...token,
  ExpandedPolicies: [policy],
  ExpandedRoles: [role],
  AgentACLDefaultPolicy: 'deny',
  AgentACLDownPolicy: 'extend-cache',
  ResolvedByAgent: 'srv-1',
}

const agent = new RecordedAgent({
  'PUT /v1/acl/bootstrap': [200, { ID: token.SecretID, ...token }],
  'GET /v1/acl/tokens': [200, [token, { ...token, AccessorID: '4be56c77-9999-4c7d-b08c-667b8c71baed' }]],
  [`GET /v1/acl/token/${accessor}`]: [200, token],
  [`GET /v1/acl/token/${accessor}?expanded`]: [200, expanded],
  'GET /v1/acl/token/self': [200, token],
  'PUT /v1/acl/token': [200, token],
  [`PUT /v1/acl/token/${accessor}`]: [200, token],
  [`PUT /v1/acl/token/${accessor}/clone`]: [200, token],
  [`DELETE /v1/acl/token/${accessor}`]: [200, 'true'],
  'GET /v1/acl/policies': [200, [policy]],
  'GET /v1/acl/policy/name/shop': [200, policy],
  'GET /v1/acl/policy/name/builtin%2Fglobal-read-only': [200, policy],
  [`GET /v1/acl/policy/${policyId}`]: [200, policy],
  'PUT /v1/acl/policy': [200, policy],
  [`PUT /v1/acl/policy/${policyId}`]: [200, policy],
  [`DELETE /v1/acl/policy/${policyId}`]: [200, 'true'],
  'GET /v1/acl/roles': [200, [role]],
  [`GET /v1/acl/role/${roleId}`]: [200, role],
  [`PUT /v1/acl/role/${roleId}`]: [200, role],
  'PUT /v1/acl/role': [200, role],
  'GET /v1/acl/auth-methods': [200, [method]],
  'GET /v1/acl/auth-method/k8s': [200, method],
  'PUT /v1/acl/auth-method': [200, method],
  'PUT /v1/acl/auth-method/k8s': [200, method],
  'DELETE /v1/acl/auth-method/k8s': [200, 'true'],
  'GET /v1/acl/binding-rules': [200, [rule]],
  'GET /v1/acl/binding-rules?authmethod=k8s': [200, [rule]],
  [`GET /v1/acl/binding-rule/${rule.ID}`]: [200, rule],
  'PUT /v1/acl/binding-rule': [200, rule],
  [`PUT /v1/acl/binding-rule/${rule.ID}`]: [200, rule],
  'GET /v1/acl/templated-policies': [
    200,
    {
      'builtin/service': { TemplateName: 'builtin/service' },
      'builtin/dns': { TemplateName: 'builtin/dns' },
    },
  ],
  'GET /v1/acl/templated-policy/name/builtin/service': [
    200,
    {
      TemplateName: 'builtin/service',
      Description: 'Register',
      Schema: '{}',
      Template: 'service "{{.Name}}"',
    },
  ],
  'POST /v1/acl/templated-policy/preview/builtin/service': [200, policy],
  'PUT /v1/agent/token/agent_recovery': [200, ''],
  'POST /v1/acl/login': [200, token],
  'POST /v1/acl/logout': [200, 'true'],
  'POST /v1/internal/acl/explain': [
    200,
    { Allow: true, Policy: 'shop', Rule: 'key_prefix "shop/" { policy = "write" }' },
  ],
  [`GET /v1/internal/acl/suggest/${accessor}`]: [200, { Rules: 'key "a" {\n  policy = "read"\n}\n' }],
})
beforeAll(() => agent.start())
beforeEach(() => void (agent.asked.length = 0))
afterAll(() => agent.stop())

const run = (...argv: string[]) =>
  runWith(argv, { environment: { CONSUL_HTTP_ADDR: agent.address, CONSUL_HTTP_TOKEN: 'mine' } })

/** Of the last request. */
function sent(): unknown {
  const [, body = 'null'] = /^\S+ \S+ (\{.*\})/.exec(agent.asked.at(-1) ?? '') ?? []
  return JSON.parse(body)
}

const tokenText = `AccessorID:       ${accessor}
SecretID:         869c6e91-4de9-4dab-b56e-87548435f9c6
Description:      web on host 7
Local:            false
Create Time:      2026-05-22 18:52:31.25 +0000 UTC
Policies:
   ${policyId} - shop
Roles:
   ${roleId} - team
Service Identities:
   web (Datacenters: all)
   db (Datacenters: east, west)
Node Identities:
   n1 (Datacenter: east)
Templated Policies:
   builtin/service
      Name: api
      Datacenters: all
`

const policyText = `ID:           ${policyId}
Name:         shop
Description:  for the shop
Datacenters:  east
Rules:
key_prefix "shop/" {
  policy = "write"
}
`

describe('the output is the same as in Consul', () => {
  test.each([
    ['acl bootstrap', `${tokenText}\n`],
    [`acl token read -accessor-id=${accessor}`, `${tokenText}\n`],
    ['acl token read -self', `${tokenText}\n`],
    ['acl policy read -name=shop', policyText],
    [`acl policy read -id=${policyId.slice(0, 6)}`, policyText],
    [
      'acl policy list -meta',
      `shop:\n   ID:           ${policyId}\n   Description:  for the shop\n   Datacenters:  east\n` +
        '   Hash:         abcdef\n   Create Index: 7\n   Modify Index: 9\n\n',
    ],
    [
      `acl role list`,
      `team:\n   ID:           ${roleId}\n   Description:  \n   Policies:\n      ${policyId} - shop\n\n`,
    ],
    [`acl auth-method list`, 'k8s:\n   Type:         kubernetes\n   Description:  pods\n\n'],
    [
      'acl auth-method read -name=k8s',
      'Name:          k8s\nType:          kubernetes\nDescription:   pods\nMaxTokenTTL:   1h0m0s\nConfig:\n' +
        '{\n  "Host": "https://10.0.0.1",\n  "CACert": "PEM",\n  "ServiceAccountJWT": "J"\n}\n',
    ],
    [
      'acl binding-rule read -id=6e1f',
      `ID:           ${rule.ID}\nAuthMethod:   k8s\nDescription:  \nBindType:     templated-policy\n` +
        'BindName:     builtin/service\nBindVars:     \n     - Name: ${serviceaccount.name}\nSelector:     \n\n',
    ],
    ['acl templated-policy list', 'builtin/dns\nbuiltin/service\n\n'],
    [`acl policy delete -name=shop`, `Policy "${policyId}" deleted successfully\n`],
    ['acl auth-method delete -name=k8s', 'Auth method "k8s" deleted successfully\n'],
    [`acl token delete -accessor-id=${accessor}`, `Token "${accessor}" deleted successfully\n`],
    ['acl set-agent-token recovery r1', 'ACL token "recovery" set successfully\n'],
    ['logout', ''],
  ])('%s', async (line, stdout) => {
    expect(await run(...line.split(' '))).toEqual({ code: 0, stdout, stderr: '' })
  })
})

test('a token is shown with all its rules', async () => {
  const { stdout } = await run('acl', 'token', 'read', `-accessor-id=${accessor}`, '-expanded')
  expect(stdout).toContain(`Policies:
\tPolicy Name: shop
\t\tID: ${policyId}
\t\tDescription: for the shop
\t\tRules:
\t\t\tkey_prefix "shop/" {
\t\t\t  policy = "write"
\t\t\t}

Service Identities:
\tName: web (Datacenters: all)
\t\tDescription: synthetic policy generated from templated policy: builtin/service
\t\tRules:
\t\t\tservice "web" {`)
  expect(stdout).toContain(`Roles:
\tRole Name: team
\t\tID: ${roleId}
\t\tDescription: 
\t\tPolicies:
\t\t\tPolicy Name: shop
`)
  expect(stdout).toContain('Resolved By Agent: "srv-1"\n\nDefault Policy: deny\n')
})

test('with -format=json records come as the agent sent them', async () => {
  const { stdout } = await run('acl', 'policy', 'list', '-format=json')
  expect(JSON.parse(stdout)).toEqual([policy])
  expect(JSON.parse((await run('acl', 'bootstrap', '-format=json')).stdout)).toEqual(token)
})

describe('requests of the commands', () => {
  test('a new token has the properties of the flags', async () => {
    const flags = [
      '-description=d',
      '-policy-name=p',
      `-role-id=${roleId.slice(0, 5)}`,
      '-service-identity=db:e,w',
    ]
    await run('acl', 'token', 'create', ...flags, '-node-identity=n:e', '-expires-ttl=90m', '-local')
    expect(sent()).toEqual({
      Description: 'd',
      Local: true,
      Policies: [{ Name: 'p' }],
      Roles: [{ ID: roleId }],
      ServiceIdentities: [{ ServiceName: 'db', Datacenters: ['e', 'w'] }],
      NodeIdentities: [{ NodeName: 'n', Datacenter: 'e' }],
      ExpirationTTL: '1h30m0s',
    })
  })

  test('a new description leaves the rest of a token alone', async () => {
    await run('acl', 'token', 'update', `-accessor-id=${accessor}`, '-description=new')
    expect(sent()).toEqual({ ...token, Description: 'new' })
  })

  test.each([
    ['-policy-name=p', [{ Name: 'p' }]],
    ['-append-policy-name=p', [...token.Policies, { Name: 'p' }]],
    ['-merge-policies -policy-name=p', [...token.Policies, { Name: 'p' }]],
    ['-append-policy-name=shop', token.Policies],
  ])('policies of a token after update %s', async (flags, Policies) => {
    await run('acl', 'token', 'update', `-accessor-id=${accessor}`, ...flags.split(' '))
    expect(sent()).toEqual({ ...token, Policies })
  })

  test('templated policies can come from a file', async () => {
    const file = join(folder, 'templates.hcl')
    writeFileSync(
      file,
      'TemplatedPolicy "builtin/service" {\n  Name = "a"\n}\nTemplatedPolicy "builtin/service" {\n  Name = "b"\n}\n' +
        'TemplatedPolicy "builtin/dns" {}\n',
    )
    await run('acl', 'token', 'create', `-templated-policy-file=${file}`)
    expect(sent()).toMatchObject({
      TemplatedPolicies: [
        { TemplateName: 'builtin/service', TemplateVariables: { Name: 'a' } },
        { TemplateName: 'builtin/service', TemplateVariables: { Name: 'b' } },
        { TemplateName: 'builtin/dns' },
      ],
    })
  })

  test.each([
    ['policy create -name=a -rules=@', 'acl = "read"\r\n', { Rules: 'acl = "read"\r\n' }],
    [`policy update -id=${policyId} -rules=@`, 'acl = "read"', { Rules: 'acl = "read"' }],
    ['auth-method create -name=a -type=jwt -config=@', '{"A": 1}', { Config: { A: 1 } }],
    ['set-agent-token recovery @', 'secret\r\n', { Token: 'secret' }],
    ['bootstrap ', `${accessor}\r\n`, { BootstrapSecret: accessor }],
    [
      'token create -templated-policy-file=',
      'TemplatedPolicy "builtin/dns" {}',
      { TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] },
    ],
  ])('%sFILE skips a byte-order mark, and refuses UTF-16', async (words, text, body) => {
    const file = join(folder, 'from-windows')
    const args = ['acl', ...`${words}${file}`.split(' ')]
    writeFileSync(file, `\uFEFF${text}`)
    await run(...args)
    expect(sent()).toMatchObject(body)
    writeFileSync(file, `\uFEFF${text}`, 'utf16le')
    expect(JSON.stringify(await run(...args))).toContain('this is not UTF-8 text; save it as UTF-8')
  })

  test.each(['acl token list -token-file=', 'login -method=k8s -token-sink-file=unused -bearer-token-file='])(
    '%sFILE refuses UTF-16',
    async (words) => {
      const file = join(folder, 'from-powershell')
      writeFileSync(file, '\uFEFFsecret\r\n', 'utf16le')
      const { stderr } = await run(...`${words}${file}`.split(' '))
      expect(stderr).toContain('this is not UTF-8 text; save it as UTF-8')
      expect(agent.asked).toEqual([])
    },
  )

  test.each(['create -name=a', `update -id=${policyId}`])(
    'policy %s refuses an empty file, but not empty rules',
    async (words) => {
      const file = join(folder, 'empty.hcl')
      writeFileSync(file, '\n')
      const args = ['acl', 'policy', ...words.split(' ')]
      expect((await run(...args, `-rules=@${file}`)).stderr).toContain(`${file} is empty`)
      expect(agent.asked.filter((line) => line.startsWith('PUT'))).toEqual([])
      await run(...args, '-rules=')
      expect(sent()).toMatchObject({ Rules: '' })
    },
  )

  test('a policy keeps properties without a flag, or loses them with -no-merge', async () => {
    const change = ['acl', 'policy', 'update', `-id=${policyId}`, '-name=new']
    await run(...change)
    expect(sent()).toEqual({
      ID: policyId,
      Name: 'new',
      Description: 'for the shop',
      Rules: policy.Rules,
      Datacenters: ['east'],
    })
    await run(...change, '-no-merge')
    expect(sent()).toEqual({ ID: policyId, Name: 'new' })
  })

  test('a role gets more of everything', async () => {
    await run('acl', 'role', 'update', '-id=c630', '-policy-name=more', '-service-identity=web')
    expect(sent()).toMatchObject({
      Name: 'team',
      Policies: [...role.Policies, { Name: 'more' }],
      ServiceIdentities: [{ ServiceName: 'web' }],
    })
    expect(sent()).not.toHaveProperty('Roles')
  })

  test('one setting of an auth method changes alone', async () => {
    await run('acl', 'auth-method', 'update', '-name=k8s', '-kubernetes-host=https://10.0.0.2')
    expect(sent()).toMatchObject({
      Type: 'kubernetes',
      Config: { ...method.Config, Host: 'https://10.0.0.2' },
    })
  })

  test('a binding rule binds services by default', async () => {
    await run('acl', 'binding-rule', 'create', '-method=k8s', '-bind-name=${serviceaccount.name}')
    expect(sent()).toMatchObject({ BindType: 'service', BindName: '${serviceaccount.name}', Selector: '' })
  })

  test('a secret for the first token comes from the standard input', async () => {
    await run('acl', 'bootstrap', '-')
    expect(sent()).toEqual({ BootstrapSecret: 'from stdin' })
  })
})

test('login writes the token to a file that only its owner can read, and sends none itself', async () => {
  const [bearer, sink] = [join(folder, 'jwt'), join(folder, 'token')]
  writeFileSync(bearer, 'a.b.c\n')
  const flags = ['-method=k8s', `-bearer-token-file=${bearer}`, `-token-sink-file=${sink}`, '-meta=pod=web=1']
  expect(await run('login', ...flags)).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(agent.asked).toEqual([
    'POST /v1/acl/login {"AuthMethod":"k8s","Meta":{"pod":"web=1"},"BearerToken":"a.b.c"}',
  ])
  expect(readFileSync(sink, 'utf8')).toBe(token.SecretID)
  expect(statSync(sink).mode & 0o777).toBe(0o600)
})

test('login deletes a token that it cannot write', async () => {
  const [bearer, sink] = [join(folder, 'jwt'), join(folder, 'absent', 'token')]
  writeFileSync(bearer, 'a.b.c')
  const outcome = await run(
    'login',
    '-method=k8s',
    `-bearer-token-file=${bearer}`,
    `-token-sink-file=${sink}`,
  )
  expect([outcome.code, outcome.stderr]).toEqual([1, expect.stringContaining('Error writing token')])
  expect(agent.asked.at(-1)).toBe(`POST /v1/acl/logout ${token.SecretID}`)
})

test('explain names the rule that decides', async () => {
  const { stdout } = await run('acl', 'explain', '-resource=key:shop/a:b', '-access=write')
  expect(stdout).toBe(
    'key:write on "shop/a:b" is allowed by this rule of the policy shop:\n  key_prefix "shop/" { policy = "write" }\n',
  )
  expect(sent()).toEqual({ Resource: 'key', Segment: 'shop/a:b', Access: 'write' })
})

test('suggest prints a policy that can be saved as it is', async () => {
  expect((await run('acl', 'suggest', `-accessor-id=${accessor}`)).stdout).toBe(
    'key "a" {\n  policy = "read"\n}\n',
  )
})

test.each([
  ['acl token create', /^Cannot create a token without specifying -policy-name/],
  ['acl token read', /^Must specify the -accessor-id parameter$/],
  [
    'acl token read -accessor-id=4be5',
    /^Partial token ID is not unique: 2 begin with 4be5; use a longer prefix$/,
  ],
  ['acl token read -accessor-id=ffff', /^No such token ID with prefix: ffff$/],
  [
    `acl token update -accessor-id=${accessor} -policy-name=a -append-policy-name=b`,
    /^Policies can be replaced or appended/,
  ],
  ['acl policy read', /^Must specify the -id or -name parameter$/],
  ['acl policy list all', /^Too many arguments \(expected 0, got 1\)$/],
  ['acl policy create -name=a -format=xml', /^Unknown format: xml; choose pretty or json$/],
  ['acl role create -name=a', /^Cannot create a role without specifying/],
  ['acl binding-rule create -method=m -bind-name=n -bind-vars=Name=x', /^Cannot specify -bind-vars when/],
  ['acl auth-method create -name=m -type=jwt -config={', /^Error parsing JSON for auth method config: /],
  ['acl set-agent-token agents x', /^Unknown token type: agents; choose default, agent, recovery/],
  ['acl set-agent-token agent', /^Error! Missing TOKEN argument$/],
  ['login -method=k8s', /^Missing required '-token-sink-file' flag$/],
  ['acl explain -resource=', /^Missing required '-resource' flag/],
])('%s is rejected', async (line, sentence) => {
  const { code, stdout, stderr } = await run(...line.split(' '))
  expect({ code, stdout, stderr: stderr.trim() }).toEqual({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(sentence),
  })
  expect(agent.asked.filter((asked) => !asked.startsWith('GET '))).toEqual([])
})
