/** What grants a token or a role its permissions. */
import type { ComponentChildren } from 'preact'
import { say, verbatim } from '../parts/language.tsx'
import type { AccessRecord } from './kinds.ts'

export const linkedNames = ({ Policies, Roles }: AccessRecord): string[] =>
  [...(Policies ?? []), ...(Roles ?? [])].map(({ Name = '' }) => Name)

/** Everything besides policies and roles. */
export function identitiesOf(record: AccessRecord): { kind: string; name: string }[] {
  const { ServiceIdentities, NodeIdentities, TemplatedPolicies } = record
  return [
    ...(ServiceIdentities ?? []).map(({ ServiceName: name }) => ({ kind: say('serviceIdentity'), name })),
    ...(NodeIdentities ?? []).map(({ NodeName: name }) => ({ kind: say('nodeIdentity'), name })),
    ...(TemplatedPolicies ?? []).map(({ TemplateName, TemplateVariables }) => ({
      kind: say('templatedPolicy'),
      name: `${TemplateName} ${TemplateVariables?.name ?? ''}`,
    })),
  ]
}

export function IdentityList({ record }: { record: AccessRecord }): ComponentChildren {
  const rows = identitiesOf(record).map(({ kind, name }) => (
    <div>
      <dt>{kind}</dt>
      <dd>{verbatim(name)}</dd>
    </div>
  ))
  return rows.length > 0 && <dl class="labels">{rows}</dl>
}
