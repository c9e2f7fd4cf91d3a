/** When a host joined a cluster that has a cluster key, and with which invitation. */
import type { ComponentChildren } from 'preact'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { facts } from '../history/names.tsx'
import { dateOf, say, verbatim } from '../parts/language.tsx'
import { hasAccessControl } from '../parts/self.ts'

const intervalMs = 60_000

export function Enrolment({ node }: { node: string }): ComponentChildren {
  const wanted = hasAccessControl() && request('GET /v1/host/{name}', { path: { name: node } })
  const { value: host } = useOptional(wanted, intervalMs)
  if (!host) return null
  return (
    <dl class="labels">
      <div>
        <dt>{say('enrolled')}</dt>
        <dd>{dateOf(new Date(host.EnrolledAt))}</dd>
      </div>
      <div>
        <dt>{say('invitation')}</dt>
        <dd>{facts([verbatim(host.Invitation), host.Ephemeral && say('ephemeralHost')])}</dd>
      </div>
    </dl>
  )
}
