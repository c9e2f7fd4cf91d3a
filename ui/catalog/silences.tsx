/** Silences, which suppress notifications about a service or a node. Nothing is rendered if the servers do not support them. */
import type { ComponentChildren } from 'preact'
import type { Silence } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { NodeReach } from '../namespaces/reach.tsx'
import type { Actions } from '../parts/actions.tsx'
import { isInDefault, nodeLink, peerLink, serviceLink } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, say, sentence, verbatim } from '../parts/language.tsx'
import { OriginFields, OriginLine } from './origin.tsx'

type Kind = 'service' | 'node'

interface SilenceProps {
  readonly kind: Kind
  readonly name: string
  readonly actions: Actions
}

const allSilences = request('GET /v1/health/silences')

/** A list calls this too, so that the query does not wait for its rows or end with them. */
export const useSilences = (): readonly Silence[] | undefined => useOptional(allSilences, 2_000).value

export function useSilence(kind: Kind, name: string): Silence | undefined {
  const field = kind === 'node' ? 'Node' : 'Service'
  return useSilences()?.find((silence) => silence[field].toLowerCase() === name.toLowerCase())
}

/** For a row. */
export function SilenceLabel({ kind, name }: Omit<SilenceProps, 'actions'>): ComponentChildren {
  const silence = useSilence(kind, name)
  return (
    silence && (
      <span class="kind" title={say('endsAt', { time: dateOf(new Date(silence.ExpiresAt)) })}>
        {say('silenced')}
      </span>
    )
  )
}

export function SilenceButton({ kind, name, actions }: SilenceProps): ComponentChildren {
  const isSupported = useSilences() !== undefined
  const silence = useSilence(kind, name)
  return (
    isSupported &&
    !silence && <button onClick={() => askToSilence(kind, name, actions)}>{say('silence')}</button>
  )
}

/** For the view of a service or node. */
export function SilenceCard({ kind, name, actions }: SilenceProps): ComponentChildren {
  const silence = useSilence(kind, name)
  return (
    silence && (
      <ul class="overrides card silences">
        <SilenceRow silence={silence} actions={actions}>
          <b>{say('isSilenced')}</b>
        </SilenceRow>
      </ul>
    )
  )
}

const links = { service: serviceLink, node: nodeLink, peer: peerLink }

function subjectOf({ Service, Node, Peer }: Silence): {
  readonly kind: keyof typeof links
  readonly name: string
} {
  if (Peer) return { kind: 'peer', name: Peer }
  return Node ? { kind: 'node', name: Node } : { kind: 'service', name: Service }
}

export function SilenceList({ actions }: { actions: Actions }): ComponentChildren {
  const all = useSilences()
  if (!all?.length) return null
  return (
    <section>
      <h2>{say('silences')}</h2>
      <ul class="overrides card silences">
        {all.map((silence) => {
          const { kind, name } = subjectOf(silence)
          return (
            <SilenceRow key={`${kind} ${name}`} silence={silence} actions={actions}>
              <span>
                <a href={links[kind](name)}>
                  <b>{verbatim(name)}</b>
                </a>
                {kind !== 'service' && ' '}
                {kind !== 'service' && <span class="role">{say(kind)}</span>}
              </span>
            </SilenceRow>
          )
        })}
      </ul>
    </section>
  )
}

function SilenceRow({
  silence,
  actions,
  children,
}: {
  silence: Silence
  actions: Actions
  children: ComponentChildren
}): ComponentChildren {
  const { kind, name } = subjectOf(silence)
  const confirm = (): void =>
    actions.ask({
      title: say('endSilence'),
      about: sentence('silenceEnds', { name }),
      name: say('endSilence'),
      coversAllNamespaces: Boolean(silence.Node) && isInDefault(),
      isHarmless: true,
      run: () =>
        send(request('DELETE /v1/health/silence', { query: { [kind === 'peer' ? 'peering' : kind]: name } })),
    })
  return (
    <li>
      <div>
        {children}
        <OriginLine origin={silence} />
      </div>
      {silence.IsOfHost ? (
        <span class="kind">{say('silenceOfHost')}</span>
      ) : (
        <button onClick={confirm}>{say('endSilence')}</button>
      )}
    </li>
  )
}

export function askToSilence(kind: Kind, name: string, actions: Actions, current?: Silence): void {
  const rest = (): string =>
    `${Math.max(1, Math.round((Date.parse(current?.ExpiresAt ?? '') - clusterNow()) / 1_000))}s`
  const target = kind === 'node' ? { Node: name } : { Service: name }
  actions.ask({
    title: say('silenceNotifications'),
    about:
      kind === 'node'
        ? [sentence('silenceOfNode', { name }), <NodeReach node={name} />]
        : sentence('silenceOfService', { name }),
    fields: <OriginFields isFirst isRequired current={current} />,
    name: say('silence'),
    coversAllNamespaces: kind === 'node' && isInDefault(),
    isHarmless: true,
    run: (valueOf) =>
      send(
        request('PUT /v1/health/silence', {
          body: {
            ...target,
            Reason: valueOf('reason'),
            TTL: valueOf('ttl') === 'current' ? rest() : valueOf('ttl'),
          },
        }),
      ),
  })
}
