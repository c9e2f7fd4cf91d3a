/** Tokens, policies and roles, with the fields of the HTTP API. */

export interface Link {
  readonly ID?: string
  readonly Name?: string
}

export interface Identities {
  readonly ServiceIdentities?: readonly {
    readonly ServiceName: string
    readonly Datacenters?: readonly string[]
  }[]
  readonly NodeIdentities?: readonly { readonly NodeName: string; readonly Datacenter: string }[]
  readonly TemplatedPolicies?: readonly {
    readonly TemplateName: string
    readonly TemplateVariables?: { readonly Name: string }
    readonly Datacenters?: readonly string[]
  }[]
}

export interface TokenDefinition extends Identities {
  readonly Description?: string
  readonly AccessorID?: string
  readonly SecretID?: string
  readonly Policies?: readonly Link[]
  readonly Roles?: readonly Link[]
  readonly Local?: boolean
  readonly ExpirationTime?: string
  readonly ExpirationTTL?: string
}

interface Stored {
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface Token extends TokenDefinition, Stored {
  readonly AccessorID: string
  readonly SecretID: string
  readonly Description: string
  readonly CreateTime: string
  /** The user who logged in through an identity provider. */
  readonly Person?: string
}

export interface PolicyDefinition {
  readonly Name: string
  readonly Description?: string
  readonly Rules?: string
  readonly Datacenters?: readonly string[]
}

export interface Policy extends PolicyDefinition, Stored {
  readonly ID: string
}

export interface RoleDefinition extends Identities {
  readonly Name: string
  readonly Description?: string
  readonly Policies?: readonly Link[]
}

export interface Role extends RoleDefinition, Stored {
  readonly ID: string
}

export interface AuthMethodDefinition {
  readonly Name: string
  readonly Type: string
  readonly DisplayName?: string
  readonly Description?: string
  readonly MaxTokenTTL?: string
  readonly TokenLocality?: 'local' | 'global'
  readonly Config?: Readonly<Record<string, unknown>>
}

export interface AuthMethod extends AuthMethodDefinition, Stored {}

export interface BindingRuleDefinition {
  readonly AuthMethod: string
  readonly BindType: 'service' | 'node' | 'role' | 'policy' | 'templated-policy'
  readonly BindName: string
  readonly Selector?: string
  readonly Description?: string
  readonly BindVars?: { readonly Name: string }
}

export interface BindingRule extends BindingRuleDefinition, Stored {
  readonly ID: string
}

export interface TemplatedPolicy {
  readonly TemplateName: string
  readonly Schema: string
  readonly Template: string
}

export interface ReplicationState {
  readonly Enabled: boolean
  readonly Running: boolean
  readonly SourceDatacenter: string
  readonly [field: string]: unknown
}
