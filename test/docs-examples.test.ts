/** The product's parsers accept every filter, rule and configuration that the manual shows. A snippet's shape tells what it is. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { parse as parseYaml, parseAllDocuments } from 'yaml'
import { readPolicy } from '../src/access/read-policy.ts'
import { compile } from '../src/api/filter/compile.ts'
import * as catalog from '../src/api/filter/fields.ts'
import { parse } from '../src/api/filter/parse.ts'
import { unlimited } from '../src/base/budget.ts'
import { parseHcl } from '../src/formats/hcl.ts'
import { flagsIn } from '../src/cli/backup/config-file.ts'
import { loadConfig } from '../src/config/load.ts'
import { importFields } from '../src/cli/commands/peering/list-imports.ts'
import { readServiceBody, serviceRegistration } from '../src/consul-json/agent-service-body.ts'
import { checkDefinition, readCheckBody } from '../src/consul-json/check-body.ts'
import { compileSelector, jwtFields, kubernetesFields } from '../src/features/acl/login/selector.ts'
import { consumerFields } from '../src/features/consumers/listing.ts'
import { schema } from '../src/features/features.ts'
import { entryFields, timelineFields } from '../src/features/history/json.ts'
import { trafficChangeFields } from '../src/features/history/traffic/record.ts'
import { decodeEntry } from '../src/features/mesh/entries/decode.ts'
import { acceptedEntry } from '../src/features/mesh/entries/validation/validate.ts'
import { compileFilter } from '../src/features/notifications/filter.ts'
import { readPreparedQuery } from '../src/features/queries/json.ts'
import { decodeBody } from '../src/records/decode.ts'
import { manualSnippets, snippetsOf, type Snippet } from './support/manual-snippets.ts'
import { withSecretFiles } from './support/secret-files.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-docs-'))
afterAll(() => rmSync(folder, { recursive: true }))

function fileWith(text: string): string {
  const file = join(folder, text.trimStart().startsWith('{') ? 'example.json' : 'example.hcl')
  writeFileSync(file, text)
  return file
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join('; '))
}

/** A snippet rarely says which list or which kind of agent it is for. */
function anyOf<T>(choices: readonly T[], attempt: (choice: T) => unknown): void {
  const problems = new Set<string>()
  for (const choice of choices) {
    try {
      attempt(choice)
      return
    } catch (error) {
      problems.add((error as Error).message)
    }
  }
  refuse([...problems].slice(0, 2))
}

const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }
/** What single settings take for granted. */
const surroundings = [
  [],
  ['-server', '-hcl=cluster_services { enabled = true, allowed_cidrs = ["10.0.0.0/8"] }'],
  ['-hcl=tls { defaults { ca_file = "/ca.pem" } }'],
]

function loadAgent(text: string, choices = surroundings): void {
  const flags = ['-data-dir=/data', `-config-file=${fileWith(withSecretFiles(text, folder))}`]
  anyOf(choices, (more) => refuse(loadConfig([...flags, ...more], host, schema).problems))
}

const lists = [
  catalog.nodeFields,
  catalog.agentServiceFields,
  catalog.serviceNodeFields,
  catalog.checkFields,
  catalog.instanceFields,
  catalog.memberFields,
  entryFields,
  timelineFields,
  trafficChangeFields,
  consumerFields,
  importFields,
]

function checkFilter({ text, context, place }: Snippet): void {
  if (
    (place.startsWith('docs/monitoring.md') && !context.includes('catalog consumers')) ||
    context.includes('Namespaces') ||
    /\bwatch\b/.test(context)
  )
    return refuse(compileFilter(text).mistakes)
  const expression = parse(text)
  // The fields of entries depend on their kind, and those of the overview are its own.
  if (!/config list|health services|EXPRESSION` \| Only services/.test(context))
    anyOf(lists, (fields) => compile(expression, fields, unlimited))
}

function checkSelector({ text }: Snippet): void {
  const selector = compileSelector(text, text.includes('serviceaccount') ? kubernetesFields : jwtFields)
  if ('fault' in selector) throw new Error(selector.fault)
}

interface JsonSchema {
  readonly type?: string
  readonly enum?: readonly unknown[]
  readonly pattern?: string
  readonly $ref?: string
  readonly items?: JsonSchema
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly propertyNames?: JsonSchema
  readonly additionalProperties?: false | JsonSchema
  readonly definitions?: Readonly<Record<string, JsonSchema>>
}

const chart = JSON.parse(
  readFileSync(join(import.meta.dirname, '../chart/values.schema.json'), 'utf8'),
) as JsonSchema

/** The part of JSON Schema that the chart uses. Helm is not there when this suite runs. */
function checkValues(value: unknown, given: JsonSchema | false, path: string): void {
  const rules = given && given.$ref ? chart.definitions?.[given.$ref.split('/').at(-1) ?? ''] : given
  if (!rules) throw new Error(`the chart has no ${path}`)
  const type = Array.isArray(value) ? 'array' : Number.isInteger(value) ? 'integer' : typeof value
  if (
    (rules.type ?? type) !== type ||
    rules.enum?.includes(value) === false ||
    !new RegExp(rules.pattern ?? '').test(String(value))
  )
    throw new Error(`${path} cannot be ${JSON.stringify(value)}`)
  for (const [name, inner] of Object.entries(typeof value === 'object' ? (value ?? {}) : {})) {
    checkValues(name, rules.propertyNames ?? {}, `a name in ${path}`)
    checkValues(
      inner,
      rules.items ?? rules.properties?.[name] ?? rules.additionalProperties ?? {},
      `${path}.${name}`,
    )
  }
}

/** `a.b: c` stands for `a: { b: c }`, and `a.b = c` for `a { b = c }`. */
function nested(text: string, open: string): string {
  const names = /^[\w.]+/.exec(text)?.[0].split('.').slice(0, -1) ?? []
  return names.map((name) => name + open).join('') + text.replace(/^(\w+\.)+/, '') + ' }'.repeat(names.length)
}

const settingNames = [
  ...readFileSync(join(import.meta.dirname, '../docs/configuration.md'), 'utf8').matchAll(/^\| `([\w.]+)`/gm),
].map(([, name = '']) => name)

/** Fields of Nomad's jobs and of sidecars that have the name of a setting. */
const namesakes = /^(network \{|checks = true|mode = "transparent")/

/** Prose names a setting without its block. Returns the ways to complete it. */
function completions(text: string): readonly string[] {
  const name = /^[\w.]+(?= [={])/.exec(text)?.[0]
  const blocks = settingNames.flatMap((each) => {
    const at = `.${each}.`.indexOf(`.${name}.`)
    return at < 0 ? [] : [each.slice(0, at)]
  })
  return [...new Set(blocks)].map((block) => nested(block + text, ' { '))
}

const withoutComments = (text: string): string => text.replaceAll(/^ *#.*\n/gm, '').trim()
const isFile = ({ form, label }: Snippet): boolean => form === 'block' && ['hcl', 'json', ''].includes(label)
const isText = (snippet: Snippet): boolean => isFile(snippet) || snippet.form === 'inline'
const body = ({ text }: Snippet): Buffer => Buffer.from(text)

const expressionShape =
  /^(?:not |\()*(?:[\w.[\]"/-]+ ?(?:==|!=) ?\S|[A-Z][\w.]* [<>]=? \d|[\w.]+ (?:not )?(?:matches|contains) \S|[\w.]+ is (?:not )?empty|\S+ (?:not )?in (?:[A-Z]|value|list))/
const isExpression = ({ form, label, text }: Snippet): boolean =>
  form === 'argument' ? /^-?(filter|selector)$/i.test(label) : form === 'inline' && expressionShape.test(text)
const isPromQl = ({ text }: Snippet): boolean => /^(?:consul_\w+|up) /.test(text)
const ruleShape =
  /^(?:(?:agent|event|key|namespace|node|query|service|session)(?:_prefix)? "[^"]*" \{|(?:acl|keyring|mesh|operator) = ")/

interface Kind {
  /** Guards against a pattern that no longer finds anything. */
  readonly countMin: number
  is(snippet: Snippet): boolean
  /** Throws if the product refuses it. */
  check(snippet: Snippet): unknown
}

/** The first that fits counts. */
const kinds: Readonly<Record<string, Kind>> = {
  'selectors of binding rules': {
    countMin: 1,
    is: (each) =>
      isExpression(each) &&
      (/selector/i.test(each.label) || /\b(value|list|serviceaccount)\b/.test(each.text)),
    check: checkSelector,
  },
  filters: { countMin: 1, is: (each) => isExpression(each) && !isPromQl(each), check: checkFilter },
  policies: {
    countMin: 1,
    is: (each) => each.label === '-rules' || (isText(each) && ruleShape.test(withoutComments(each.text))),
    check: ({ text }) => readPolicy(text, 'request'),
  },
  'configuration entries': {
    countMin: 1,
    is: (each) => isFile(each) && /^(Kind +=|\{\s*"Kind")/.test(withoutComments(each.text)),
    check: ({ text }) =>
      acceptedEntry(
        decodeEntry(text.startsWith('{') ? JSON.parse(text) : parseHcl(text, { refusesRepeats: true })),
      ),
  },
  'registrations of services': {
    countMin: 1,
    is: ({ label, context }) => label === '-d' && context.includes('/agent/service/register'),
    check: (each) => serviceRegistration(decodeBody(body(each), readServiceBody)),
  },
  checks: {
    countMin: 1,
    is: ({ form, label, context, text }) =>
      (label === '-d' && context.includes('/agent/check/register')) ||
      (form === 'inline' && /^\{"(TTL|AliasService)"|^\{.*"Interval"/.test(text)),
    check: (each) => checkDefinition(decodeBody(body(each), readCheckBody), ''),
  },
  'prepared queries': {
    countMin: 1,
    is: (each) =>
      (each.label === '-d' || isFile(each)) && /^\s*\{\s*"Name"[^]*"Service": *\{/.test(each.text),
    check: (each) => readPreparedQuery(body(each)),
  },
  'files of the snapshot agent': {
    countMin: 1,
    is: (each) => isFile(each) && /^\{\s*"snapshot_agent"/.test(each.text),
    check: ({ text }) => flagsIn(fileWith(text)),
  },
  'values of the chart': {
    countMin: 1,
    is: ({ form, label, place, text }) =>
      place.includes('kubernetes.md') &&
      (form === 'inline' || label === 'yaml') &&
      /^(?!apiVersion|volumes)[a-z][\w.]*:\s/.test(text),
    check: ({ text }) => checkValues(parseYaml(nested(text, ': { ')), chart, 'values'),
  },
  'files of Nomad and Vault': {
    countMin: 1,
    is: (each) =>
      isFile(each) &&
      /^(path "|(consul|client|sidecar_task|job|group|task) .*\{)/.test(withoutComments(each.text)),
    check: ({ text }) => parseHcl(text),
  },
  'files of agents': {
    countMin: 1,
    is: (each) =>
      each.label === '-hcl' ||
      (each.form === 'inline' && /^\{"[a-z_]+":/.test(each.text)) ||
      (isFile(each) &&
        (each.label === 'hcl' ||
          /^\{\s*"(?!event_type|type|dedup_key|name"|panels|title|uid)[a-z_]+"|^[a-z_]+ (= |\{\n.* = |\{\n *\w+ \{)/.test(
            each.text,
          ))),
    check: ({ text }) => loadAgent(text, [[]]),
  },
  'settings in prose': {
    countMin: 1,
    is: ({ form, text }) => form === 'inline' && !namesakes.test(text) && completions(text).length > 0,
    check: ({ text }) => anyOf(completions(text), loadAgent),
  },
  'other fragments of HCL': {
    countMin: 1,
    is: ({ form, text }) => form === 'inline' && /^\w+ (= |\{.* = )/.test(text),
    check: ({ text }) => parseHcl(text),
  },
  'other JSON': {
    countMin: 1,
    is: ({ form, label, text }) =>
      (form === 'block' && label === 'json') ||
      (form === 'inline' && text.startsWith('{"')) ||
      (['-d', '-config'].includes(label) && /^\s*[{[]/.test(text)),
    check: ({ text }) => JSON.parse(text),
  },
  'other YAML': {
    countMin: 1,
    is: ({ form, label }) => form === 'block' && /^ya?ml$/.test(label),
    check: ({ text }) => refuse(parseAllDocuments(text).flatMap(({ errors }) => errors.map(String))),
  },
}

const kindOf = (snippet: Snippet): string | undefined =>
  Object.keys(kinds).find((name) => kinds[name]?.is(snippet))

function problemsIn(snippets: readonly Snippet[]): readonly string[] {
  return snippets.flatMap((snippet) => {
    try {
      kinds[kindOf(snippet) ?? '']?.check(snippet)
      return []
    } catch (error) {
      return [`${snippet.place}: ${snippet.text.slice(0, 80)}: ${(error as Error).message}`]
    }
  })
}

/** Prose with an ellipsis leaves something out. */
const found = Map.groupBy(
  manualSnippets().filter(({ form, text }) => form !== 'inline' || !text.includes('…')),
  kindOf,
)

test.each(Object.entries(kinds))('the %s in the manual are accepted', (name, { countMin }) => {
  const snippets = found.get(name) ?? []
  expect(problemsIn(snippets)).toEqual([])
  expect(snippets.length).toBeGreaterThanOrEqual(countMin)
})

test.each([
  'Give a watch the filter `ServiceName == web-shop and Healthy < 1`.',
  '| A table | `Servise.Port == 80` |',
  "```\nproconsul acl binding-rule create -selector='ops in groups'\n```",
  '```\nproconsul acl policy create -rules=- <<\'END\'\nkey "a" { policy = "writ" }\nEND\n```',
  '1. Write:\n   ```hcl\n   ports { grcp = 8502 }\n   ```',
  '```hcl\nKind = "service-defaults"\nName = "shop"\nProtocl = "http"\n```',
  'Set `default_policy = "never"`.',
  'Set `servers.antiAffinity: never`.',
])('the mistake in %j would be found', (page) => {
  expect(problemsIn(snippetsOf('docs/kubernetes.md', page))).toHaveLength(1)
})
