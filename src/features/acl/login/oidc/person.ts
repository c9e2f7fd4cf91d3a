/** Describes the user who logs in, based on the claims. Pure. */
import type { VerifiedIdentity } from '../auth-method.ts'
import type { Claims } from '../claims.ts'
import type { OidcSettings } from '../settings.ts'

type Mappings = Pick<OidcSettings, 'ClaimMappings' | 'ListClaimMappings'>

const nameLengthMax = 200
const valuesLengthMax = 2_000

const shortened = (text: string, lengthMax: number): string =>
  text.length > lengthMax ? `${text.slice(0, lengthMax - 1).toWellFormed()}…` : text

/** Names end up in logs and terminals, where control characters could fake a line or reverse it. */
const printable = (text: string): string => text.replaceAll(/[\p{Cc}\p{Bidi_Control}\s]+/gu, ' ').trim()

/** Returns the claim that is mapped to `person`, or else the first of the standard name claims. */
export function nameOf(claims: Claims, { variables }: VerifiedIdentity): string {
  const email = String(claims['email_verified']) === 'false' ? undefined : claims['email']
  const names = [variables.get('value.person'), email, claims['preferred_username'], claims['sub']]
  const name = names.map((each) => (typeof each === 'string' ? printable(each) : '')).find(Boolean)
  return shortened(name ?? '?', nameLengthMax)
}

/** Pairs of a claim and its name in selectors. */
const fieldsOf = ({
  ClaimMappings = {},
  ListClaimMappings = {},
}: Mappings): readonly (readonly [string, string])[] => [
  ...Object.entries(ClaimMappings).map(([claim, name]) => [claim, `value.${name}`] as const),
  ...Object.entries(ListClaimMappings).map(([claim, name]) => [claim, `list.${name}`] as const),
]

/** Describes the claims to a user whom no rule admits: the values of mapped claims, and only the names of the others. */
export function describeClaims(claims: Claims, identity: VerifiedIdentity, mappings: Mappings): string {
  const holders = identity.fields as Readonly<Record<string, Claims>>
  const mapped = fieldsOf(mappings).map(([claim, field]) => {
    const at = field.indexOf('.')
    const value = holders[field.slice(0, at)]?.[field.slice(at + 1)]
    const isWithheld = identity.withheld?.includes(field)
    if (value !== undefined && !isWithheld) return `${field} = ${JSON.stringify(value)}`
    if (!isWithheld) return `no ${field}, because the claim "${claim}" was not received (see OIDCScopes)`
    return `no ${field}, because the provider may have left "${claim}" out: it did not confirm each of OIDCScopes, or is Entra ID and has over 200 groups`
  })
  const seen =
    mapped.map((each) => shortened(each, valuesLengthMax)).join('; ') ||
    'nothing, because the auth method maps no claim'
  const arrived = shortened(Object.keys(claims).toSorted().join(', '), valuesLengthMax)
  return printable(`The rules saw ${seen}. Claims received: ${arrived}`)
}
