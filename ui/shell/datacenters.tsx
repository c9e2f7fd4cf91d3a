/** The choice of the datacenter that the page shows. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { useDatacenters } from '../data/cluster.ts'
import {
  inDatacenter,
  inNamespace,
  otherDatacenter,
  root,
  setParameter,
  withParameter,
} from '../parts/addresses.ts'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { navigate, openView, useTitle } from '../parts/navigation.ts'

export function useIsDatacenterUnknown(): boolean {
  return useDatacenters()?.includes(otherDatacenter()) === false && otherDatacenter() !== ''
}

/** A shared link may name the agent's own datacenter, which our URLs omit. */
export function useOwnDatacenterRedirect(): void {
  const isOwn = otherDatacenter() === useDatacenters()?.[0]
  useLayoutEffect(() => {
    if (!isOwn) return
    setParameter('dc', '')
    openView()
  }, [isOwn])
}

/** Without this notice, the view would stay empty. */
export function UnknownDatacenter(): ComponentChildren {
  const names = useDatacenters() ?? []
  useTitle(say('noDatacenter', { name: otherDatacenter() }))
  return (
    <>
      <h1 tabIndex={-1}>{sentence('noDatacenter', { name: otherDatacenter() })}</h1>
      <ul class="rows">
        {names.map((name, at) => (
          <li key={name}>
            <a class="row plain" href={inDatacenter(inNamespace(root), at === 0 ? '' : name)}>
              {verbatim(name)}
            </a>
          </li>
        ))}
      </ul>
    </>
  )
}

/** Shown only if there are several datacenters. */
export function DatacenterSelect(): ComponentChildren {
  const [own = '', ...others] = useDatacenters() ?? []
  const shown = otherDatacenter() || own
  if (others.length === 0 && shown === own) return undefined
  return (
    <select
      aria-label={say('datacenter')}
      translate={false}
      value={shown}
      onChange={({ currentTarget: { value } }) => navigate(withParameter('dc', value === own ? '' : value))}
    >
      {[...new Set([own, ...others, shown])].map((name) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  )
}
