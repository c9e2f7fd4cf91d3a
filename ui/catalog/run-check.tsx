/** Runs a check ahead of its interval. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Check } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { request } from '../data/request.ts'
import type { Actions } from '../parts/actions.tsx'
import { otherDatacenter } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { self } from '../parts/self.ts'

/** Only the agent that serves the page can run its checks. The new result arrives through the catalog. */
export function RunButton({ check, actions }: { check: Check; actions: Actions }): ComponentChildren {
  const [isRunning, setRunning] = useState(false)
  if (!check.Interval || otherDatacenter() || self()?.Config.NodeName !== check.Node) return null
  const run = async (): Promise<void> => {
    if (isRunning) return
    setRunning(true)
    await actions.run(() => send(request('PUT /v1/agent/check/run/{id}', { path: { id: check.CheckID } })))
    setRunning(false)
  }
  // A disabled button would lose the focus.
  return (
    <p class="run">
      <button aria-disabled={isRunning} onClick={() => void run()}>
        {say(isRunning ? 'checkRuns' : 'runCheck')}
      </button>
    </p>
  )
}
