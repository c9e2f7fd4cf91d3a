/** Which view is open. */
import { signal } from '@preact/signals'
import { useLayoutEffect } from 'preact/hooks'
import { isInDefault, root, shownNamespace, urlVersion, withParameters } from './addresses.ts'
import { fromConsul } from './consul-urls.ts'

export interface Visit {
  /** Increases with every view that opens. */
  readonly id: number
  /** Below `root`, and still encoded. */
  readonly path: string
  readonly url: string
  /** The URL that the user went back from; empty after a link, and undefined if the user did not navigate. */
  readonly from?: string | undefined
}

export const visit = signal<Visit>({ id: 0, path: '', url: '' })

export const openSection = (): string => visit.value.path.split('/')[0] ?? ''

/** Whether the open view is the same in all namespaces. */
export const isSharedView = (): boolean => ['access', 'namespaces', 'oidc'].includes(openSection())

function pathHere(): string {
  const path = location.pathname.slice(root.length)
  try {
    decodeURIComponent(path)
    return path
  } catch {
    // No view has this path.
    return 'invalid/utf-8'
  }
}

/** Opens the view for the current URL. */
export function openView(from?: string): void {
  const known = fromConsul(pathHere(), new URLSearchParams(location.search))
  if (known) history.replaceState(null, '', withParameters(`${root}${known.path}`, known.parameters))
  setTitle('')
  urlVersion.value++
  visit.value = { id: visit.value.id + 1, path: pathHere(), url: location.pathname + location.search, from }
}

export function navigate(url: string): void {
  history.pushState(null, '', url)
  openView('')
  scrollTo(0, 0)
}

/** Opens links to other views without loading the page again. */
export function followLink(event: MouseEvent): void {
  const link = event.target instanceof Element ? event.target.closest('a') : null
  const isPlain = event.button === 0 && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)
  if (!link?.pathname.startsWith(root) || link.hash !== '' || link.origin !== location.origin || !isPlain)
    return
  event.preventDefault()
  navigate(link.pathname + link.search)
}

const product = 'Proconsul'

function setTitle(title: string): void {
  const namespace = isInDefault() || isSharedView() ? [] : [shownNamespace()]
  document.title = title === '' ? product : [title, ...namespace, product].join(' · ')
}

/** Every view sets the title of the window. */
export const useTitle = (title: string): void => useLayoutEffect(() => setTitle(title), [title])

export const hasViewLoaded = (): boolean => document.title !== product
