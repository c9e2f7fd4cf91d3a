/** URLs of the page's own views. They can be bookmarked and shared. */

/** Path of the page. The agent replaces it here if `ui_config.content_path` is set. */
export const root = '/ui/'

/** A parameter of the current URL, or an empty string. @param {string} name */
export const parameter = (name) => new URLSearchParams(location.search).get(name) ?? ''

/** The current URL with another value for a parameter, or without it if the value is empty. @param {string} name */
export function withParameter(name, value = '') {
  const { pathname, searchParams } = new URL(location.href)
  if (value === '') searchParams.delete(name)
  else searchParams.set(name, value)
  return searchParams.size === 0 ? pathname : `${pathname}?${searchParams}`
}

/**
 * A view with parameters, for example a filter.
 *
 * @param {string} link
 * @param {Readonly<Record<string, string>>} parameters
 */
export const withParameters = (link, parameters) =>
  `${link}${link.includes('?') ? '&' : '?'}${new URLSearchParams(parameters)}`

/** The datacenter shown, unless it is the agent's own; then an empty string. */
export const otherDatacenter = () => parameter('dc')

/** The same view or request in a datacenter, by default the one shown. @param {string} address */
export function inDatacenter(address, name = otherDatacenter()) {
  return name === ''
    ? address
    : `${address}${address.includes('?') ? '&' : '?'}dc=${encodeURIComponent(name)}`
}

/** A view by its path below `root`. */
export const viewLink = (path = '') => inDatacenter(`${root}${path}`)

/** @param {string} name */
export const serviceLink = (name) => itemLink('services', name)

/** @param {string} name */
export const nodeLink = (name) => itemLink('nodes', name)

/** Browsers remove `.` and `..` from URLs, so these names lead to the list. @param {string} list @param {string} name */
const itemLink = (list, name) =>
  /^\.\.?$/.test(name)
    ? withParameters(viewLink(list), { search: name })
    : viewLink(`${list}/${encodeURIComponent(name)}`)

/** A key, or a folder if it ends with a slash. @param {string} key */
export const keyLink = (key) => viewLink(`kv/${encodeKey(key)}`)

/** A config entry. @param {{ Kind: string, Name: string }} entry */
export const entryLink = ({ Kind, Name }) =>
  viewLink(`entries/${encodeURIComponent(Kind)}/${encodeURIComponent(Name)}`)

/** Tokens, policies or roles, or one of them. @param {string} kind @param {string} [id] */
export const accessLink = (kind, id) => viewLink(`access/${kind}${id ? `/${encodeURIComponent(id)}` : ''}`)

/**
 * Encodes a key for a URL path. Agents and browsers remove empty, `.` and `..` segments, unless the adjacent slashes are encoded too.
 *
 * @param {string} key
 */
export const encodeKey = (key) =>
  /(?:^|\/)\.{0,2}\//.test(key) || /\/\.{1,2}$/.test(key)
    ? encodeURIComponent(key)
    : key.split('/').map(encodeURIComponent).join('/')

/**
 * A command for this agent, to copy into a shell.
 *
 * @param {string} words
 * @param {readonly string[]} args quoted where the shell needs it
 */
export function command(words, ...args) {
  const isUsual = location.host === '127.0.0.1:8500' || location.host === 'localhost:8500'
  return localCommand(words, ...(isUsual ? [] : [`-http-addr=${location.host}`]), ...args)
}

/** Like `command`, but for the agent on the host where the command is run. @param {string} words @param {readonly string[]} args */
export function localCommand(words, ...args) {
  return `proconsul ${[words, ...args.map(quoted)].join(' ')}`
}

/** A command for the datacenter shown. @param {string} verb @param {readonly string[]} args */
export function kvCommand(verb, ...args) {
  const there = otherDatacenter()
  return command(`kv ${verb}`, ...(there ? [`-datacenter=${there}`] : []), ...args)
}

/** @param {string} word */
function quoted(word) {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
