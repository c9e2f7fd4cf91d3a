/** The services and nodes that failed in the last 24 hours, even if they have recovered. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Timeline } from '../../sdk/src/gen/api.ts'
import type { Listed } from '../catalog/listed.ts'
import { Past } from '../history/past.tsx'
import { nodeLink, serviceLink } from '../parts/addresses.ts'
import { say, verbatim } from '../parts/language.tsx'
import { useFirst } from '../parts/show-more.tsx'

const rowsAtOnce = 6

/** A critical 15-minute slot outweighs any number of warnings. */
function failure(name: string, timeline: Timeline) {
  const count = (letter: string) => timeline.Strip.split(letter).length - 1
  return { name, timeline, severity: 100 * count('c') + count('w') }
}

/** The worst last day among a service and its proxies. */
const worstDay = (service: Listed) =>
  [service, ...service.proxies]
    .flatMap(({ timeline }) =>
      timeline && /[cw]/.test(timeline.Strip) ? failure(service.Name, timeline) : [],
    )
    .sort((a, b) => b.severity - a.severity)
    .slice(0, 1)

export function LastDayFailures({
  services,
  nodes,
}: {
  services: readonly Listed[]
  nodes: readonly Timeline[] | undefined
}): ComponentChildren {
  const all = useMemo(
    () =>
      [...services.flatMap(worstDay), ...(nodes ?? []).map((timeline) => failure(timeline.Node, timeline))]
        .filter(({ severity }) => severity > 0)
        .sort((a, b) => b.severity - a.severity || a.name.localeCompare(b.name)),
    [services, nodes],
  )
  const [shown, more] = useFirst(all, rowsAtOnce)
  if (all.length === 0) return undefined
  return (
    <section>
      <h2>{say('dayWithFailures')}</h2>
      <ul class="failures">
        {shown.map(({ name, timeline }) => (
          <li key={`${timeline.Node} ${name}`}>
            <a class="row plain cells" href={timeline.Node ? nodeLink(name) : serviceLink(name)}>
              <span class="name">
                <b>{verbatim(name)}</b>
                {timeline.Node && <span class="kind">{say('node')}</span>}
              </span>
              <Past timeline={timeline} />
            </a>
          </li>
        ))}
      </ul>
      {more}
    </section>
  )
}
