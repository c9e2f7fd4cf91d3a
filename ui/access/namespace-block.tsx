/** Adds a team's rights in one namespace to the rules of a policy. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { namesIn, useNamespaces } from '../data/namespaces.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import { shownNamespace } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import type { RecordForm } from './fields.tsx'

const blockFor = (name: string): string => `namespace "${name}" {
  key_prefix ""     { policy = "write" }
  service_prefix "" { policy = "write" }
  session_prefix "" { policy = "write" }
  query_prefix ""   { policy = "write" }
  node_prefix ""    { policy = "read" }
}
`

export function NamespaceBlock({ form }: { form: RecordForm }): ComponentChildren {
  const names = namesIn(useNamespaces()).filter((each) => each !== defaultNamespace)
  const [chosen, setChosen] = useState(shownNamespace())
  const name = names.includes(chosen) ? chosen : names[0]
  const rules = form.record.Rules?.trimEnd() ?? ''
  const isJson = rules.trimStart().startsWith('{')
  if (name === undefined || form.isBuiltIn || isJson) return undefined
  return (
    <div class="template">
      <select
        aria-label={say('namespaceOfBlock')}
        translate={false}
        value={name}
        onChange={(event) => setChosen(event.currentTarget.value)}
      >
        {names.map((each) => (
          <option key={each} value={each}>
            {each}
          </option>
        ))}
      </select>
      <button
        type="button"
        onClick={() => form.change({ Rules: (rules && `${rules}\n\n`) + blockFor(name) })}
      >
        {say('addNamespaceBlock')}
      </button>
      <small>{say('plainRulesMean')}</small>
    </div>
  )
}
