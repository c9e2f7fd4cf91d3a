/** The fields of tokens, policies and roles. */
import type { ComponentChildren } from 'preact'
import type { Link } from '../api.d.ts'
import { useLive } from '../data/live.ts'
import { accessLink } from '../parts/addresses.ts'
import { dateOf, say, verbatim } from '../parts/language.tsx'
import { TextField, type RecordForm } from './fields.tsx'
import { IdentityFields } from './identity-fields.tsx'
import { kinds, type AccessRecord } from './kinds.ts'

export function PolicyFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      <TextField form={form} field="Name" required />
      <TextField form={form} field="Description" />
      <label class="field">
        {say('rules')}
        <textarea
          value={form.record.Rules ?? ''}
          readOnly={form.isBuiltIn}
          rows={14}
          spellcheck={false}
          placeholder='key_prefix "shop/" { policy = "read" }'
          onInput={(event) => form.change({ Rules: event.currentTarget.value })}
        />
      </label>
    </>
  )
}

export function RoleFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      <TextField form={form} field="Name" required />
      <TextField form={form} field="Description" />
      <LinkChoice form={form} field="Policies" />
      <IdentityFields form={form} />
    </>
  )
}

export function TokenFields({ form }: { form: RecordForm }): ComponentChildren {
  return (
    <>
      {!form.isNew && <TokenFacts token={form.record} />}
      <TextField form={form} field="Description" />
      <LinkChoice form={form} field="Policies" />
      <LinkChoice form={form} field="Roles" />
      <IdentityFields form={form} />
      {form.isNew && (
        <fieldset>
          <legend>{say('valid')}</legend>
          {[false, true].map((Local) => (
            <label>
              <input
                type="radio"
                name="locality"
                checked={Local === Boolean(form.record.Local)}
                onChange={() => form.change({ Local })}
              />
              {say(Local ? 'inThisDatacenter' : 'inAllDatacenters')}
            </label>
          ))}
        </fieldset>
      )}
    </>
  )
}

function LinkChoice({ form, field }: { form: RecordForm; field: 'Policies' | 'Roles' }): ComponentChildren {
  const { list, texts } = field === 'Roles' ? kinds.roles : kinds.policies
  const all = useLive(list).value ?? []
  const chosen = form.record[field] ?? []
  const toggle = (link: Link, isChosen: boolean): void => {
    const others = chosen.filter(({ ID }) => ID !== link.ID)
    form.change({ [field]: isChosen ? [...others, link] : others })
  }
  if (all.length === 0) return undefined
  return (
    <fieldset class="many">
      <legend>{say(texts.title)}</legend>
      {all.map(({ ID = '', Name = '', Description }) => (
        <label key={ID}>
          <input
            type="checkbox"
            checked={chosen.some((link) => link.ID === ID)}
            onChange={(event) => toggle({ ID, Name }, event.currentTarget.checked)}
          />
          <span>
            {verbatim(Name)}
            <small>{verbatim(Description)}</small>
          </span>
        </label>
      ))}
    </fieldset>
  )
}

/** Hides the secret, because others may see the screen. */
function TokenFacts({ token }: { token: AccessRecord }): ComponentChildren {
  const { AccessorID, SecretID, AuthMethod, CreateTime, ExpirationTime } = token
  return (
    <dl class="labels">
      <div>
        <dt>{say('accessorId')}</dt>
        <dd class="mono">{verbatim(AccessorID)}</dd>
      </div>
      {SecretID && (
        <div>
          <dt>{say('secretId')}</dt>
          <dd>
            <details class="inline">
              <summary>{say('show')}</summary>
              <code translate={false}>{SecretID}</code>
            </details>
          </dd>
        </div>
      )}
      {AuthMethod && (
        <div>
          <dt>{say('authMethod')}</dt>
          <dd>
            <a href={accessLink('auth-methods', AuthMethod)}>{verbatim(AuthMethod)}</a>
          </dd>
        </div>
      )}
      {CreateTime && (
        <div>
          <dt>{say('created')}</dt>
          <dd>{dateOf(new Date(CreateTime))}</dd>
        </div>
      )}
      {ExpirationTime && (
        <div>
          <dt>{say('expires')}</dt>
          <dd>{dateOf(new Date(ExpirationTime))}</dd>
        </div>
      )}
    </dl>
  )
}
