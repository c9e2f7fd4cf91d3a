/** What a token or role is granted, and how an edit changes that. Pure. */
import type { Link, Token } from '../../sdk/src/gen/api.ts'

type Grants = Partial<Pick<Token, 'Policies' | 'Roles' | 'ServiceIdentities' | 'NodeIdentities'>>

/** A policy or a role. */
export type Linked = Link & Grants & { readonly Description?: string }

export interface Right {
  readonly kind: 'onePolicy' | 'oneRole' | 'serviceIdentity' | 'nodeIdentity'
  /** Policies and roles may be renamed during an edit. */
  readonly id: string
  readonly name: string
}

export type RightChange = Right & { readonly isAdded: boolean }

/** Of `global-management`, which can be renamed too. */
const managementId = '00000000-0000-0000-0000-000000000001'

/** Whether it is `global-management`, or has that policy, directly or through one of these roles. */
export function grantsEverything({ ID, Policies, Roles }: Linked, roles: readonly Linked[] = []): boolean {
  const ownRoles = roles.filter((role) => Roles?.some((link) => link.ID === role.ID))
  return ID === managementId || [...(Policies ?? []), ...ownRoles].some((each) => grantsEverything(each))
}

/** The form keeps the spaces and commas that the user has typed. */
export const serviceIdentitiesOf = ({ ServiceIdentities }: Grants): Grants['ServiceIdentities'] =>
  ServiceIdentities?.map(({ ServiceName, Datacenters }) => ({
    ServiceName,
    Datacenters: Datacenters?.join().match(/[^\s,，]+/g) ?? [],
  }))

function rightsOf(record: Grants): Right[] {
  const link = (kind: Right['kind'], { ID: id = '', Name: name = '' }: Link): Right => ({ kind, id, name })
  const identity = (kind: Right['kind'], of: string, datacenters: readonly string[]): Right => {
    const name = datacenters.length > 0 ? `${of} (${datacenters.toSorted().join(', ')})` : of
    return { kind, id: `${kind} ${name}`, name }
  }
  return [
    ...(record.Policies ?? []).map((each) => link('onePolicy', each)),
    ...(record.Roles ?? []).map((each) => link('oneRole', each)),
    ...(serviceIdentitiesOf(record) ?? []).map((each) =>
      identity('serviceIdentity', each.ServiceName, each.Datacenters ?? []),
    ),
    ...(record.NodeIdentities ?? []).map((each) =>
      identity('nodeIdentity', each.NodeName, [each.Datacenter]),
    ),
  ]
}

export function rightChangesOf(stored: Grants, edited: Grants): RightChange[] {
  const onlyIn = (one: Grants, other: Grants, isAdded: boolean): RightChange[] => {
    const ids = new Set(rightsOf(other).map(({ id }) => id))
    return rightsOf(one)
      .filter(({ id }) => !ids.has(id))
      .map((right) => ({ ...right, isAdded }))
  }
  return [...onlyIn(edited, stored, true), ...onlyIn(stored, edited, false)]
}
