/** Tokens, policies, roles and enrolment. */
import type * as Api from '../gen/api.ts'
import type { Amended, Item, Mainly, Optional } from './amend.ts'

export type {
  ClusterKeyState,
  EnrolledHost,
  Invitation,
  InvitationInput as InvitationDefinition,
  Link,
  CreatedInvitation,
  PolicyInput as PolicyDefinition,
  RemovedHost,
} from '../gen/api.ts'

/** Agents accept both spellings, and respond with `name`. */
export type TemplateVariables = Api.TemplateVariables & { readonly Name?: string }

type Templates = {
  readonly TemplatedPolicies?: readonly Amended<
    Item<Api.Role['TemplatedPolicies']>,
    { readonly TemplateVariables?: TemplateVariables }
  >[]
}

export type Identities = Pick<Api.Role, 'ServiceIdentities' | 'NodeIdentities'> & Templates
export type TokenDefinition = Amended<Api.TokenInput, Templates>
export type Token = Amended<Optional<Api.Token, 'Hash' | 'Local'>, TokenDefinitionOnly>
type TokenDefinitionOnly = Templates & Pick<Api.TokenInput, 'ExpirationTTL'>
export type Policy = Optional<Api.Policy, 'Description' | 'Rules' | 'Hash'>
export type RoleDefinition = Amended<Api.RoleInput, Templates>
export type Role = Amended<Optional<Api.Role, 'Description' | 'Hash'>, Templates>

type Locality = { readonly TokenLocality?: 'local' | 'global' }
export type AuthMethodDefinition = Amended<Optional<Api.AuthMethodInput, 'Config'>, Locality>
export type AuthMethod = Amended<Optional<Api.AuthMethod, 'Config'>, Locality>

type Binding = {
  readonly BindType: 'service' | 'node' | 'role' | 'policy' | 'templated-policy'
  readonly BindVars?: TemplateVariables
}
export type BindingRuleDefinition = Amended<Api.BindingRuleInput, Binding>
export type BindingRule = Amended<Optional<Api.BindingRule, 'Description' | 'Selector'>, Binding>

export type TemplatedPolicy = Optional<Api.PolicyTemplate, 'Description'>
export type ReplicationState = Mainly<Api.ReplicationStatus, 'Enabled' | 'Running' | 'SourceDatacenter'>
