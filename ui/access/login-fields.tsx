/** The fields of auth methods and binding rules. */
import type { ComponentChildren } from 'preact'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { isListener } from '../namespaces/port.ts'
import { accessLink, withParameters } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { SelectField, TextField, type RecordForm } from './fields.tsx'
import { RecordRow } from './list.tsx'
import { configTextOf, examples } from './method-config.ts'

export function MethodFields({ form }: { form: RecordForm }): ComponentChildren {
  const { record, isNew, change } = form
  return (
    <>
      <div class="pairs">
        <TextField form={form} field="Name" required readOnly={!isNew} />
        <SelectField form={form} field="Type" values={isNew ? Object.keys(examples) : []} />
        <TextField form={form} field="DisplayName" />
        <TextField form={form} field="Description" />
        <TextField
          form={form}
          field="MaxTokenTTL"
          placeholder={record.Type === 'oidc' ? '8h' : say('untilLogout')}
        />
        <label class="field">
          {say('tokensValid')}
          <select
            value={record.TokenLocality || 'local'}
            onChange={(event) => change({ TokenLocality: event.currentTarget.value as 'local' | 'global' })}
          >
            <option value="local">{say('inThisDatacenter')}</option>
            <option value="global">{say('inAllDatacenters')}</option>
          </select>
        </label>
      </div>
      <label class="field">
        {say('methodConfig')}
        <textarea
          value={configTextOf(record)}
          rows={18}
          spellcheck={false}
          onInput={(event) => change({ configText: event.currentTarget.value })}
        />
      </label>
    </>
  )
}

export function MethodRules({ method }: { method: string }): ComponentChildren {
  const rules = useLive(request('GET /v1/acl/binding-rules', { query: { authmethod: method } })).value
  return (
    <>
      <header class="heading minor">
        <h2>
          {say('bindingRules')} <small>{rules?.length}</small>
        </h2>
        {!isListener.value && (
          <a class="button" href={withParameters(accessLink('binding-rules', 'new'), { method })}>
            {say('newBindingRule')}
          </a>
        )}
      </header>
      {rules?.length === 0 && <p class="empty">{say('noBindingRules')}</p>}
      {rules && rules.length > 0 && (
        <div class="listing">
          <ul class="rows">
            {rules.map((rule) => (
              <RecordRow key={rule.ID} kind="binding-rules" record={rule} />
            ))}
          </ul>
        </div>
      )}
    </>
  )
}

export function RuleFields({ form }: { form: RecordForm }): ComponentChildren {
  const { record, isNew, change } = form
  const methods = useLive(isNew && request('GET /v1/acl/auth-methods')).value ?? []
  return (
    <>
      <div class="pairs">
        <SelectField
          form={form}
          field="AuthMethod"
          values={isNew ? ['', ...methods.map(({ Name }) => Name)] : []}
        />
        <TextField form={form} field="Description" />
      </div>
      <TextField
        form={form}
        field="Selector"
        class="mono"
        placeholder='"ops" in list.groups'
        spellcheck={false}
      />
      <p class={`selects ${record.Selector ? 'unknown' : 'warning'}`}>
        {say(record.Selector ? 'selectorHint' : 'selectsEverybody')}
      </p>
      <div class="pairs">
        <SelectField
          form={form}
          field="BindType"
          values={['role', 'policy', 'service', 'node', 'templated-policy']}
        />
        <TextField form={form} field="BindName" required />
        {record.BindType === 'templated-policy' && (
          <label class="field">
            {say('bindVariable')}
            <input
              value={record.BindVars?.name ?? ''}
              onInput={(event) => change({ BindVars: { name: event.currentTarget.value } })}
            />
          </label>
        )}
      </div>
    </>
  )
}
