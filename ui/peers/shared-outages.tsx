/** The shared names that no lookup can answer, as rows of the overview. */
import type { ComponentChildren } from 'preact'
import { serviceLink } from '../parts/addresses.ts'
import { useFirst } from '../parts/show-more.tsx'
import { ImportRow } from './import-row.tsx'
import type { Imported } from './imports.ts'

export function SharedOutages({ names }: { names: readonly Imported[] }): ComponentChildren {
  const [shown, more] = useFirst(names, 12)
  if (shown.length === 0) return undefined
  return (
    <div class="shared-outages">
      <ul class="rows">
        {shown.map((each) => (
          <ImportRow key={each.Name} service={each} href={serviceLink(each.Name)} isAmongLocal />
        ))}
      </ul>
      {more}
    </div>
  )
}
