/** The parts of tokens and roles. */
import type { TemplateVariables, Token } from '../../../../sdk/src/gen/api.ts'

export type ServiceIdentity = NonNullable<Token['ServiceIdentities']>[number]
export type NodeIdentity = NonNullable<Token['NodeIdentities']>[number]

/** Commands send `Name`, as Consul's do. */
export type Variables = TemplateVariables & { readonly Name?: string }

export type TemplatedPolicy = NonNullable<Token['TemplatedPolicies']>[number] & {
  readonly TemplateVariables?: Variables
}

/** The permissions that tokens and roles can have. Only tokens have roles. */
export interface Grants extends Pick<Token, 'Policies' | 'Roles' | 'ServiceIdentities' | 'NodeIdentities'> {
  readonly TemplatedPolicies?: readonly TemplatedPolicy[]
}
