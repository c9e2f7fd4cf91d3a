/** Shows the rights that saving a token or role adds and removes. */
import type { ComponentChildren } from 'preact'
import { useLive } from '../data/live.ts'
import { say, verbatim } from '../parts/language.tsx'
import { kinds } from './kinds.ts'
import { grantsEverything, type RightChange } from './rights.ts'

export const DangerLabel = (): ComponentChildren => <span class="kind critical">{say('fullAccess')}</span>

export function RightChanges({ changes }: { changes: readonly RightChange[] }): ComponentChildren {
  const roles = useLive(changes.some(({ kind }) => kind === 'oneRole') && kinds.roles.list).value
  const isDangerous = ({ id }: RightChange): boolean =>
    grantsEverything(roles?.find(({ ID }) => ID === id) ?? { ID: id })
  if (changes.length === 0) return undefined
  return (
    <div class="right-changes">
      {changes.some((each) => each.isAdded && isDangerous(each)) && (
        <p class="notice">{say('grantsEverything')}</p>
      )}
      <ul>
        {changes.map((change) => (
          <li>
            <span class={change.isAdded ? 'passing' : 'critical'}>
              {say(change.isAdded ? 'rightAdded' : 'rightRemoved')}
            </span>{' '}
            <span>
              <b>{verbatim(change.name)}</b> <small>{say(change.kind)}</small>{' '}
              {isDangerous(change) && <DangerLabel />}
            </span>
          </li>
        ))}
      </ul>
    </div>
  )
}

export function saveLabelOf(changes: readonly RightChange[]): string {
  const added = changes.filter(({ isAdded }) => isAdded).length
  const removed = changes.length - added
  if (added > 0 && removed > 0) return say('addAndRemoveRights', { added, removed })
  return say(added > 0 ? 'addRights' : 'removeRights', { count: changes.length })
}
