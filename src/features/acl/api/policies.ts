/** Endpoints for ACL policies, which are written in the primary datacenter. */
import { builtInPolicies, hostsPolicyId, serversPolicyId } from '../../../access/built-in.ts'
import { blockWarnings } from '../../../access/block-warnings.ts'
import { hasPolicyNameSyntax } from '../../../access/policy-name.ts'
import { readPolicy, type PolicySource } from '../../../access/read-policy.ts'
import { readPolicyBody } from '../json/bodies.ts'
import { policyJson, policyStubJson } from '../json/records.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { jsonExcess } from '../../../formats/json-limits.ts'
import type { PolicyRecord } from '../../../state/access.ts'
import type { Query } from '../../../state/reader.ts'
import {
  cannotDelete,
  inPrimary,
  missing,
  orNotFound,
  refusal,
  remove,
  save,
  type AclContext,
} from './context.ts'
import { warningsForPolicy } from './displacement-warnings.ts'
import { withWarnings } from '../../../api/replies.ts'
import type { Call } from '../../../api/call.ts'
import { read } from '../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../api/reading/visibility.ts'
import { keyRuleWarnings } from './key-rule-warnings.ts'
import { keepingManager } from './last-manager.ts'

export function listPolicies(context: AclContext, call: Call): Promise<ApiReply> {
  return read(context, call, {
    query: context.registry.state.access.all('policies'),
    form: '',
    visible: visibleToAll,
    encode: (policies) => encodeRows(policies, (policy) => JSON.stringify(policyStubJson(policy))),
  })
}

export function readPolicyById(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('policy ID')
  return readOne(context, call, context.registry.state.access.one('policies', call.rest))
}

export function readPolicyByName(context: AclContext, call: Call): Promise<ApiReply> {
  if (call.rest === '') throw missing('policy Name')
  return readOne(context, call, context.registry.state.access.named('policies', call.rest))
}

async function readOne(
  context: AclContext,
  call: Call,
  query: Query<PolicyRecord | undefined>,
): Promise<ApiReply> {
  const encode = (policy: PolicyRecord | undefined): Buffer | undefined =>
    policy && encodeJson(policyJson(policy))
  return orNotFound(await read(context, call, { query, form: '', visible: visibleToAll, encode }), 'policy')
}

export const createPolicy = inPrimary((context, { request }) => {
  const body = readPolicyBody(request.body)
  if (body.id !== '') {
    throw failure('api.bad-request', { reason: 'Cannot specify the ID when creating a new policy' })
  }
  return savePolicy(context, request, body)
})

export const updatePolicy = inPrimary((context, { request, rest, query }) => {
  const cas = query.first('cas')
  if (cas !== undefined && !/^\d{1,15}$/.test(cas))
    throw badRequest(`Invalid cas ${JSON.stringify(cas)}; use the ModifyIndex of the policy`)
  const body = readPolicyBody(request.body)
  if (body.id !== '' && body.id !== rest) {
    throw failure('api.bad-request', { reason: 'Policy ID in URL and payload do not match' })
  }
  return savePolicy(context, request, { ...body, id: rest }, cas === undefined ? undefined : Number(cas))
})

type Body = ReturnType<typeof readPolicyBody>

async function savePolicy(
  context: AclContext,
  request: Call['request'],
  body: Body,
  cas?: number,
): Promise<ApiReply> {
  const { registry } = context
  const { name, description, rules, datacenters } = body
  const existing = body.id === '' ? undefined : registry.state.access.one('policies', body.id).run().value
  if (body.id !== '' && !existing) throw refusal(`cannot find policy ${body.id}`)
  if (name !== existing?.name) checkName(name)
  checkBuiltIn(body, existing)
  if (rules !== existing?.rules) refuseLarge(rules)
  const warnings = checkRules(rules, rules === existing?.rules ? 'update' : 'request')
  const id = existing?.id ?? registry.newId()
  const hash = registry.hashOf(JSON.stringify([name, description, rules, datacenters]))
  const data = { id, name, description, rules, datacenters, hash }
  const write = (): Promise<ApiReply> =>
    save(context, request, { kind: 'policies', id, data, existing, cas }, policyJson)
  const reply = await (existing
    ? keepingManager(context, request, { kind: 'policies', id, data }, write)
    : write())
  return withWarnings(reply, [...warnings, ...(await warningsForPolicy(context, data))])
}

/** Returns warnings for the mistakes that cannot be refused. */
function checkRules(rules: string, source: PolicySource): readonly string[] {
  try {
    const policy = readPolicy(rules, source)
    return [...policy.blocks.flatMap(blockWarnings), ...keyRuleWarnings(policy)]
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw refusal(`Failed to parse ACL rules: ${error.message}`)
  }
}

function checkName(name: string): void {
  const invalid = (reason: string): Error => refusal(`Invalid Policy: ${reason}`)
  if (name === '') throw invalid('no Name is set')
  if (name.length > 128) throw invalid('invalid Name. Length must be greater than 0 and less than 128')
  if (name.startsWith('/') || name.startsWith('builtin/')) {
    throw invalid("invalid Name. Names cannot be prefixed with '/' or 'builtin/'")
  }
  if (hasPolicyNameSyntax(name)) return
  throw invalid("invalid Name. Only alphanumeric characters, a single '/', '-' and '_' are allowed")
}

/** About 20,000 rules. */
const rulesBytesMax = 1_048_576

/** The rules are a nested document, so the limits on the request body do not cover them. */
function refuseLarge(rules: string): void {
  const text = Buffer.from(rules)
  const isJson = rules.trimStart().startsWith('{')
  const tooLong =
    text.length > rulesBytesMax &&
    `the rules are ${text.length} bytes, but at most ${rulesBytesMax} are allowed`
  const excess = tooLong || (isJson && jsonExcess(text))
  if (excess) throw badRequest(`Invalid ACL rules: ${excess}; split them into several policies`)
}

function checkBuiltIn({ rules, datacenters }: Body, existing: PolicyRecord | undefined): void {
  const builtIn = builtInPolicies.find(({ id }) => id === existing?.id)
  if (!builtIn) return
  if (datacenters.length > 0) {
    throw refusal(`Changing the Datacenters of the builtin ${builtIn.name} policy is not permitted`)
  }
  if (rules !== existing?.rules) {
    throw refusal(`Changing the Rules for the builtin ${builtIn.name} policy is not permitted`)
  }
}

export const deletePolicy = inPrimary(async (context, { request, rest }) => {
  if (rest === '') throw missing('policy ID')
  const policy = context.registry.state.access.one('policies', rest).run().value
  if (!policy) throw cannotDelete('policy')
  const builtIn = builtInPolicies.find(({ id }) => id === policy.id)
  if (builtIn) throw refusal(`Delete operation not permitted on the builtin ${builtIn.name} policy`)
  if ([hostsPolicyId, serversPolicyId].includes(policy.id))
    throw refusal(`The agents of this cluster need the policy ${policy.name}; change its rules instead`)
  return keepingManager(context, request, { kind: 'policies', id: policy.id }, () =>
    remove(context, request, 'policies', policy.id),
  )
})
