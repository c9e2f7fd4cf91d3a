/** Converts the tokens in Consul snapshots. Tokens from before Consul 1.4 embed their rules, which become a policy. */
import { managementPolicyId } from '../../access/built-in.ts'
import { readPolicy } from '../../access/read-policy.ts'
import { headOf, isPlain } from '../../access/rule.ts'
import { textOf, type Fields } from '../../formats/msgpack/value.ts'
import { token } from '../../records/access.ts'
import type { TokenRecord } from '../../state/access.ts'
import { accessTables } from '../../state/access-reader.ts'
import type { ConversionTools } from '../../state/schema/table.ts'

export function convertToken(fields: Fields, { hashOf, add }: ConversionTools): TokenRecord {
  const read = token.read(fields)
  const secretHash = hashOf(read.secretId)
  const accessorId = read.accessorId || uuidOf(secretHash)
  const converted: TokenRecord = { ...read, accessorId, secretHash }
  const rules = textOf(fields['Rules'])
  if (textOf(fields['Type']) === 'management' && converted.policies.length === 0) {
    return { ...converted, policies: [managementPolicyId] }
  }
  if (rules === '') return converted
  const id = uuidOf(hashOf(`rules of ${accessorId}`))
  add(accessTables.policies, {
    id,
    name: `rules-of-${accessorId}`,
    description: `Rules of the token ${JSON.stringify(converted.description)}, which had no policy in Consul`,
    rules: withPrefixes(rules),
    datacenters: [],
    hash: hashOf(rules),
    createIndex: converted.createIndex,
    modifyIndex: converted.modifyIndex,
  })
  return { ...converted, policies: [...converted.policies, id] }
}

/** In the old syntax, every name is a prefix. */
function withPrefixes(rules: string): string {
  const lines = readPolicy(rules, 'state').rules.map((rule) => {
    if (isPlain(rule.resource)) return `${headOf(rule)} = "${rule.level}"`
    if (rule.resource === 'intention') return ''
    return `${headOf({ ...rule, isPrefix: true })} { policy = "${rule.level}" }`
  })
  return lines.filter((line) => line !== '').join('\n')
}

/** The same text always gives the same UUID. */
function uuidOf(hash: string): string {
  const hex = Buffer.from(hash, 'base64').toString('hex')
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20, 32)].join(
    '-',
  )
}
