/** What random policies allow, according to us and to real Consul. */
import { createHash } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Authorizers } from '../../src/access/authorizers.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { policiesOf } from '../../src/access/token-policies.ts'
import { seededRandom } from '../../src/base/random.ts'
import type { Access, Resource } from '../../src/ports/access.ts'
import { type Grants, type TokenData } from '../../src/state/index.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { newStore } from '../support/new-store.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const defaults = ['allow', 'deny'] as const
const servers = defaults.map((policy, at) => {
  const tokens = `tokens { master = "${management}" default = "${management}" }`
  const acl = `acl { enabled = true default_policy = "${policy}" ${tokens} }`
  return new ConsulProcess(`${net}.${at + 1}`, `with-${policy}`, [
    '-dev',
    '-hcl=disable_update_check = true',
    `-hcl=${acl}`,
  ])
})

beforeAll(async () => {
  await Promise.all(servers.map((server) => server.start()))
  for (const server of servers) {
    await eventually('there are tokens', async () => {
      const { status } = await server.api.request('GET', '/v1/acl/tokens')
      return status === 200
    })
  }
})
afterAll(() => Promise.all(servers.map((server) => server.kill())))

const random = seededRandom(17)
const any = <T>(items: readonly T[]): T => items[random.below(items.length)] as T
const several = <T>(atLeast: number, atMost: number, make: () => T): T[] =>
  Array.from({ length: atLeast + random.below(atMost - atLeast + 1) }, make)

/** Few, so that rules and questions often meet. */
const anyName = (): string => several(0, 4, () => any(['a', 'b', '/', 'ab', 'é'])).join('')
const named = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const
const plain = ['acl', 'keyring', 'operator'] as const
const levels = ['deny', 'read', 'write'] as const

interface Block {
  readonly policy: string
  readonly intentions?: string
}

/** Rules by resource and name, each once: Consul 1.8 lets the last of several win by chance. */
function anyPolicy(): string {
  const rules: Record<string, string | Record<string, Block>> = {}
  for (const resource of plain) if (random.below(4) === 0) rules[resource] = any(levels)
  for (const resource of several(1, 4, () => any(named))) {
    for (const kind of [resource, `${resource}_prefix`]) {
      const blocks = several(0, 4, () => {
        const policy = any(resource === 'key' ? [...levels, 'list'] : levels)
        const hasIntentions = resource === 'service' && random.below(2) === 0
        return [anyName(), { policy, ...(hasIntentions && { intentions: any(levels) }) }] as const
      })
      if (blocks.length > 0) rules[kind] = Object.fromEntries(blocks)
    }
  }
  return random.below(4) === 0 ? JSON.stringify(rules) : toHcl(rules)
}

function toHcl(rules: Readonly<Record<string, string | Record<string, Block>>>): string {
  const text = (value: object): string =>
    Object.entries(value)
      .map(([key, level]) => `${key} = "${level}"`)
      .join('\n')
  return Object.entries(rules)
    .flatMap(([kind, rule]) => {
      if (typeof rule === 'string') return [`${kind} = "${rule}"`]
      return Object.entries(rule).map(([name, block]) => `${kind} "${name}" {\n${text(block)}\n}`)
    })
    .join('\n')
}

/** Some of them are for other datacenters. */
function anyIdentities(): Grants & Pick<TokenData, 'roles'> {
  const name = (): string => any(['a', 'b', 'ab'])
  return {
    policies: [],
    roles: [],
    serviceIdentities: several(0, 1, () => ({
      serviceName: name(),
      datacenters: any([[], ['dc1', 'dc2'], ['dc2']]),
    })),
    nodeIdentities: several(0, 1, () => ({ nodeName: name(), datacenter: any(['dc1', 'dc2']) })),
    templatedPolicies: [],
  }
}

interface Question {
  readonly Resource: Resource
  /** `write-prefix`: everything below the segment. */
  readonly Access: Access | 'write-prefix'
  readonly Segment: string
}

function anyQuestion(): Question {
  const Resource = any([...named, ...plain, 'key', 'service', 'intention'] as const)
  const accesses =
    Resource === 'key' ? (['read', 'list', 'write', 'write-prefix'] as const) : (['read', 'write'] as const)
  const Segment = Resource === 'intention' && random.below(4) === 0 ? '*' : anyName()
  return { Resource, Access: any(accesses), Segment }
}

const hash = (text: string): string => createHash('sha256').update(text).digest('hex')

test.each(servers.map((server, at) => [defaults[at] as 'allow' | 'deny', server] as const))(
  'random policies allow what they allow in Consul, with the default policy %s',
  async (defaultPolicy, server) => {
    const authorizers = new Authorizers({ defaultPolicy, hash })
    for (let round = 0; round < 100; round += 1) {
      const policies = several(1, 3, anyPolicy)
      const Policies: { ID: string }[] = []
      for (const [at, Rules] of policies.entries()) {
        const { ID } = JSON.parse(await server.put('/v1/acl/policy', { Name: `p-${round}-${at}`, Rules }))
        Policies.push({ ID })
      }
      const grants = anyIdentities()
      const identities = {
        ServiceIdentities: grants.serviceIdentities.map(({ serviceName, datacenters }) => ({
          ServiceName: serviceName,
          Datacenters: datacenters,
        })),
        NodeIdentities: grants.nodeIdentities.map(({ nodeName, datacenter }) => ({
          NodeName: nodeName,
          Datacenter: datacenter,
        })),
      }
      const { SecretID } = JSON.parse(await server.put('/v1/acl/token', { Policies, ...identities }))
      const questions = Array.from({ length: 64 }, anyQuestion)
      const reply = await fetch(`http://${server.host}:8500/v1/internal/acl/authorize`, {
        method: 'POST',
        headers: { 'X-Consul-Token': SecretID },
        body: JSON.stringify(questions),
      })
      expect(reply.status).toBe(200)
      const answers = (await reply.json()) as readonly { readonly Allow: boolean }[]
      const implied = policiesOf(grants, { access: newStore().access, datacenter: 'dc1' })
      const texts = [...policies, ...implied.map(({ rules }) => rules)]
      const ours = authorizers.of(texts.map((rules) => readPolicy(rules, 'request')))
      const allows = ({ Resource, Access, Segment }: Question): boolean =>
        Access === 'write-prefix'
          ? ours.allowsAllBelow(Resource, 'write', Segment)
          : ours.allows(Resource, Access, Segment)
      const differing = questions.filter((question, at) => allows(question) !== answers[at]?.Allow)
      expect({ round, texts, differing }).toEqual({ round, texts, differing: [] })
    }
  },
)
