/** Who set an override or a silence, why, and for how long. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { CatalogOverride } from '../../sdk/src/gen/api.ts'
import { facts } from '../history/names.tsx'
import { dateOf, lengthOf, say, sentence, verbatim } from '../parts/language.tsx'

export function OriginLine({ origin }: { origin: CatalogOverride['Origins'][string] }): ComponentChildren {
  const { AccessorID, Description, Reason, SetAt, ExpiresAt } = origin
  const time = [dateOf(new Date(SetAt))]
  const who = Description || AccessorID
  return (
    <small>
      {facts([
        who ? sentence('setBy', { who, time }) : sentence('setAt', { time }),
        ExpiresAt && say('endsAt', { time: dateOf(new Date(ExpiresAt)) }),
        verbatim(Reason),
      ])}
    </small>
  )
}

const lengthsInMinutes = { '15m': 15, '1h': 60, '8h': 480, '24h': 1_440, '168h': 10_080 }

interface OriginFieldsProps {
  /** The dialog has no field before these. */
  readonly isFirst?: boolean
  /** The user must give a reason and an end. */
  readonly isRequired?: boolean
  /** The silence or override that the dialog replaces. */
  readonly current?: { readonly Reason: string; readonly ExpiresAt: string } | undefined
}

/** The fields `reason` and `ttl` of a dialog. */
export function OriginFields({ isFirst, isRequired, current }: OriginFieldsProps): ComponentChildren {
  const [ttl, setTtl] = useState(current ? 'current' : isRequired ? '1h' : '0s')
  return (
    <>
      <label class="field">
        {say('reason')}
        <input
          name="reason"
          maxLength={1_024}
          required={isRequired}
          autofocus={isFirst}
          defaultValue={current?.Reason ?? ''}
        />
      </label>
      <label class="field">
        {say('endsAfter')}
        <select name="ttl" value={ttl} onChange={(event) => setTtl(event.currentTarget.value)}>
          {current && (
            <option value="current">
              {say('untilAsNow', { time: dateOf(new Date(current.ExpiresAt)) })}
            </option>
          )}
          {!isRequired && <option value="0s">{say('untilRemoved')}</option>}
          {Object.entries(lengthsInMinutes).map(([value, minutes]) => (
            <option key={value} value={value}>
              {lengthOf(minutes * 60_000)}
            </option>
          ))}
        </select>
      </label>
    </>
  )
}
