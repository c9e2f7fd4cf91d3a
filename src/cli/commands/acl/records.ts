/** ACL records, as agents return them. */

export interface Link {
  readonly ID?: string
  readonly Name?: string
}

export interface ServiceIdentity {
  readonly ServiceName: string
  readonly Datacenters?: readonly string[]
}

export interface NodeIdentity {
  readonly NodeName: string
  readonly Datacenter: string
}

export interface TemplatedPolicy {
  readonly TemplateName: string
  readonly TemplateVariables?: { readonly Name?: string; readonly name?: string }
  readonly Datacenters?: readonly string[]
}

/** The permissions that tokens and roles can have. */
export interface Grants {
  readonly Policies?: readonly Link[]
  /** Only tokens have roles. */
  readonly Roles?: readonly Link[]
  readonly ServiceIdentities?: readonly ServiceIdentity[]
  readonly NodeIdentities?: readonly NodeIdentity[]
  readonly TemplatedPolicies?: readonly TemplatedPolicy[]
}

interface Stamped {
  readonly Hash?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface Token extends Grants, Stamped {
  readonly AccessorID: string
  readonly SecretID: string
  readonly Description: string
  readonly Local: boolean
  readonly AuthMethod?: string
  readonly Person?: string
  readonly CreateTime: string
  readonly ExpirationTime?: string
}

export interface Policy extends Stamped {
  readonly ID: string
  readonly Name: string
  readonly Description: string
  readonly Rules: string
  readonly Datacenters?: readonly string[] | null
}

export interface Role extends Grants, Stamped {
  readonly ID: string
  readonly Name: string
  readonly Description: string
}

export interface AuthMethod extends Stamped {
  readonly Name: string
  readonly Type: string
  readonly DisplayName?: string
  readonly Description?: string
  readonly MaxTokenTTL?: string
  readonly TokenLocality?: string
  readonly Config?: Readonly<Record<string, unknown>> | null
}

export interface BindingRule extends Stamped {
  readonly ID: string
  readonly Description: string
  readonly AuthMethod: string
  readonly BindType: string
  readonly BindName: string
  readonly BindVars?: { readonly Name?: string; readonly name?: string }
  readonly Selector: string
}
