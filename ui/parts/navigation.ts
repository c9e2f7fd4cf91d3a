/** Which view is open. */
import { computed, signal } from '@preact/signals'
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

/** Set by the shell. A cluster without namespaces never mentions `default`. */
export const usesNamespaces = signal(false)

const ofView = computed(() =>
  isSharedView() || (isInDefault() && !usesNamespaces.value) ? '' : shownNamespace(),
)

/** The name for the title, the breadcrumbs and the buttons of the open view. Empty if they need none. */
export const namespaceOfView = (): string => ofView.value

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
  document.title = product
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

/** Every view sets the title of the window. The namespace comes first, because a narrow tab cuts off the end. */
export function useTitle(title: string): void {
  const parts = title === '' ? [] : [namespaceOfView(), title]
  const text = [...parts, product].filter(Boolean).join(' · ')
  useLayoutEffect(() => {
    document.title = text
  }, [text])
}

export const hasViewLoaded = (): boolean => document.title !== product
