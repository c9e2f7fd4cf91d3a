/** The dialog that asks the agent whether a call works, as `connect explain` does. */
import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import type { Explanation } from '../../sdk/src/gen/api.ts'
import { fetchApi, reasonOf } from '../data/client.ts'
import { request } from '../data/request.ts'
import type { Calls } from '../graph/calls.ts'
import type { Actions } from '../parts/actions.tsx'
import { command, otherDatacenter } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { TextField, literal } from './fields.tsx'
import { CallEnds, CommandBlock } from './wording.tsx'

export interface Call {
  readonly source: string
  readonly destination: string
}

export type Explain = (call: Call) => void

type HttpRequest = Readonly<Record<'method' | 'path' | 'header', string>>

const anyRequest: HttpRequest = { method: '', path: '', header: '' }

const verdicts = {
  yes: ['passing', 'explainedYes'],
  partly: ['warning', 'explainedPartly'],
  no: ['critical', 'explainedNo'],
  unknown: ['unknown', 'explainedUnknown'],
} as const

/** The worst first. */
const statuses = {
  failed: ['critical', 'findingFailed'],
  partly: ['warning', 'findingPartly'],
  unknown: ['unknown', 'verdictUnknown'],
  warning: ['warning', 'findingWarning'],
  unchecked: ['unknown', 'findingUnchecked'],
  ok: ['passing', 'findingOk'],
} as const

/** Returns the function that opens the dialog. */
export function explainer(actions: Actions, calls: Calls | undefined): Explain {
  return (call) => {
    const submitted = signal(anyRequest)
    const isDown = calls?.named(call.destination)?.State === 'down'
    actions.ask(() => ({
      title: say('doCallsWork'),
      about: (
        <>
          <CallEnds ends={{ SourceName: call.source, DestinationName: call.destination }} />
          <div class="explanation" aria-live="polite">
            <Findings call={call} http={submitted.value} isDown={isDown} />
          </div>
        </>
      ),
      fields: <RequestFields call={call} onSubmit={(http) => (submitted.value = { ...http })} />,
    }))
  }
}

export function ExplainButton({ call, explain }: { call: Call; explain: Explain }): ComponentChildren {
  const label = say('isNow', { name: say('explain'), state: `${call.source} → ${call.destination}` })
  return (
    <button class="explain" aria-label={label} onClick={() => explain(call)}>
      {say('explain')}
    </button>
  )
}

function RequestFields({
  call,
  onSubmit,
}: {
  call: Call
  onSubmit: (http: HttpRequest) => void
}): ComponentChildren {
  const [http, setHttp] = useState(anyRequest)
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter') return
    event.preventDefault()
    onSubmit(http)
  }
  const bound = (name: keyof HttpRequest) => ({
    ...literal,
    value: http[name],
    onChange: (value: string) => setHttp({ ...http, [name]: value }),
    onKeyDown,
  })
  const flags = Object.entries(http).flatMap(([name, value]) => (value === '' ? [] : `-${name}=${value}`))
  return (
    <>
      <details class="request">
        <summary>{say('explainRequest')}</summary>
        <div class="fields">
          <TextField label={say('httpMethod')} placeholder="GET" {...bound('method')} />
          <TextField label={say('pathField')} placeholder="/cart" {...bound('path')} />
          <TextField label={say('headerField')} placeholder="x-canary:1" {...bound('header')} />
        </div>
        <button type="button" onClick={() => onSubmit(http)}>
          {say('explain')}
        </button>
      </details>
      {!otherDatacenter() && (
        <CommandBlock line={command('connect explain', ...flags, call.source, call.destination)} />
      )}
    </>
  )
}

/** A string explains why there is no result. */
async function fetchExplanation(
  call: Call,
  { method, path, header }: HttpRequest,
  until: AbortSignal,
): Promise<Explanation | string> {
  if (otherDatacenter()) return say('explainOnlyHere')
  const query = {
    ...call,
    method: method || undefined,
    path: path || undefined,
    header: header ? [header] : [],
  }
  try {
    const response = await fetchApi(request('GET /v1/agent/connect/explain', { query }), { signal: until })
    if (response.ok) return await response.json()
    return reasonOf(response, await response.text())
  } catch {
    return say('noResponse')
  }
}

/** `isDown`: a sidecar without an alias check passes while its instance fails. */
function Findings({
  call,
  http,
  isDown,
}: {
  call: Call
  http: HttpRequest
  isDown: boolean
}): ComponentChildren {
  const [result, setResult] = useState<Explanation | string>()
  useLayoutEffect(() => {
    const running = new AbortController()
    setResult(undefined)
    void fetchExplanation(call, http, running.signal).then(
      (found) => running.signal.aborted || setResult(found),
    )
    return () => running.abort()
  }, [call, http])
  if (result === undefined) return <p class="empty">{say('loading')}</p>
  if (typeof result === 'string') return <p class="notice">{sentence('cannotExplain', { reason: result })}</p>
  const [look, text] =
    isDown && result.Verdict === 'yes'
      ? (['warning', 'explainedButDown'] as const)
      : (verdicts[result.Verdict] ?? verdicts.unknown)
  const rank = ({ Status }: { Status: string }) => Object.keys(statuses).indexOf(Status)
  return (
    <>
      <p class={`outcome ${look}`}>{say(text)}</p>
      <ul>
        {result.Findings.toSorted((a, b) => rank(a) - rank(b)).map(({ Status, Message, Remedy }, at) => {
          const [status, word] = statuses[Status] ?? statuses.unknown
          return (
            <li key={at}>
              <span class={`condition ${status}`}>
                <i class={`mark ${status}`} />
                {say(word)}
              </span>
              <div lang="en">
                <p>{Message}</p>
                {Remedy && <small>{Remedy}</small>}
              </div>
            </li>
          )
        })}
      </ul>
    </>
  )
}
