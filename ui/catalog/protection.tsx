/** Shows instances that stay in use although they fail, because most of their service failed at once. */
import type { ComponentChildren } from 'preact'
import type { Instance } from '../../sdk/src/gen/api.ts'
import { say } from '../parts/language.tsx'

export function ProtectedMark(): ComponentChildren {
  return (
    <span class="protected" title={say('protectedMeaning')}>
      {say('protected')}
    </span>
  )
}

export function ProtectionNotice({ instances }: { instances: readonly Instance[] }): ComponentChildren {
  const count = instances.filter(({ Protected }) => Protected).length
  return (
    count > 0 && (
      <p class="notice warning" role="status">
        {say('protectionNotice', { count })}
      </p>
    )
  )
}
