/** URLs of the page's own views. They can be bookmarked and shared. */
import { computed, signal } from '@preact/signals'
import { defaultNamespace } from '../namespaces/rules.ts'
import { track } from './track.ts'

/** Path of the page, which `ui_config.content_path` can change. All modules of the bundle are served from there. */
export const root = new URL('.', import.meta.url).pathname

/** Components that read a parameter render again when this changes. */
export const urlVersion = signal(0)

/** A parameter of the current URL, or an empty string. */
export function parameter(name: string): string {
  track(urlVersion)
  return new URLSearchParams(location.search).get(name) ?? ''
}

/** Keeps the view open, and adds no entry to the browser's history. An empty value removes the parameter. */
export function setParameter(name: string, value: string): void {
  history.replaceState(history.state, '', withParameter(name, value))
  urlVersion.value++
}

const datacenter = computed(() => parameter('dc'))

/** The current URL with another value for a parameter, or without it if the value is empty. */
export function withParameter(name: string, value = '') {
  const { pathname, searchParams } = new URL(location.href)
  if (value === '') searchParams.delete(name)
  else searchParams.set(name, value)
  return searchParams.size === 0 ? pathname : `${pathname}?${searchParams}`
}

/** A view with parameters, for example a filter. */
export const withParameters = (link: string, parameters: Readonly<Record<string, string>>) =>
  `${link}${link.includes('?') ? '&' : '?'}${new URLSearchParams(parameters)}`

/** The datacenter shown, unless it is the agent's own; then an empty string. */
export const otherDatacenter = (): string => datacenter.value

/** The same view or request in a datacenter, by default the one shown. */
export function inDatacenter(address: string, name = otherDatacenter()) {
  return name === ''
    ? address
    : `${address}${address.includes('?') ? '&' : '?'}dc=${encodeURIComponent(name)}`
}

const namespace = computed(() => parameter('ns'))

/** The namespace in the URL. Empty in a cluster without namespaces. */
export const namedNamespace = (): string => namespace.value

export const shownNamespace = (): string => namedNamespace() || defaultNamespace

export const isInDefault = (): boolean => shownNamespace() === defaultNamespace

/** The same view in a namespace, by default the one shown. */
export const inNamespace = (link: string, ns = namedNamespace()): string =>
  ns === '' ? link : withParameters(link, { ns })

/** A view by its path below `root`. */
export const viewLink = (path = '', ns?: string) => inNamespace(inDatacenter(`${root}${path}`), ns)

export const serviceLink = (name: string, ns?: string) => itemLink('services', name, ns)

export const nodeLink = (name: string) => itemLink('nodes', name)

export const peerLink = (name: string, ns?: string) => viewLink(`peers/${encodeURIComponent(name)}`, ns)

/** A service as one peer exports it. */
export const importLink = (peer: string, name: string) => itemLink(`peers/${encodeURIComponent(peer)}`, name)

/** Browsers remove `.` and `..` from URLs, so these names lead to the list. */
const itemLink = (list: string, name: string, ns?: string) =>
  /^\.\.?$/.test(name)
    ? withParameters(viewLink(list, ns), { search: name })
    : viewLink(`${list}/${encodeURIComponent(name)}`, ns)

/** A key, or a folder if it ends with a slash. */
export const keyLink = (key: string) => viewLink(`kv/${encodeKey(key)}`)

/** A view of a folder other than its keys. */
export const folderLink = (folder: string, view: 'changes' | 'compare' | 'side-by-side' | 'search') =>
  withParameters(keyLink(folder), { view })

/** The change with this index, which wrote this key or one in this folder. */
export const changeLink = (key: string, index: number) =>
  `${folderLink(key.slice(0, key.lastIndexOf('/') + 1), 'changes')}&change=${index}`

/** A config entry. */
export const entryLink = ({ Kind, Name }: { Kind: string; Name: string }) =>
  viewLink(`entries/${encodeURIComponent(Kind)}/${encodeURIComponent(Name)}`)

/** Tokens, policies or roles, or one of them. */
export const accessLink = (kind: string, id?: string) =>
  viewLink(`access/${kind}${id ? `/${encodeURIComponent(id)}` : ''}`)

/** Encodes a key for a URL path. Agents and browsers remove empty, `.` and `..` segments, unless the adjacent slashes are encoded too. */
export const encodeKey = (key: string) =>
  /(?:^|\/)\.{0,2}\//.test(key) || /\/\.{1,2}$/.test(key)
    ? encodeURIComponent(key)
    : key.split('/').map(encodeURIComponent).join('/')

/**
 * A command for this agent, to copy into a shell.
 * @param args quoted where the shell needs it
 */
export function command(words: string, ...args: readonly string[]) {
  const isUsual = location.host === '127.0.0.1:8500' || location.host === 'localhost:8500'
  return localCommand(words, ...(isUsual ? [] : [`-http-addr=${location.host}`]), ...args)
}

/** Like `command`, but for the agent on the host where the command is run. */
export function localCommand(words: string, ...args: readonly string[]) {
  const scope = namedNamespace() === '' ? [] : [`-namespace=${namedNamespace()}`]
  return `proconsul ${[words, ...[...scope, ...args].map(quoted)].join(' ')}`
}

/** A command for the datacenter shown. */
export function kvCommand(verb: string, ...args: readonly string[]) {
  const there = otherDatacenter()
  return command(`kv ${verb}`, ...(there ? [`-datacenter=${there}`] : []), ...args)
}

function quoted(word: string) {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
