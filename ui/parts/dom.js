/**
 * The whole page is rendered after every change as a tree of plain objects. Only differences from the last one are
 * applied to the document, so focus, selection and scroll position are kept. Strings always become text, never markup.
 *
 * @typedef {string | number | boolean | undefined | ((event: any) => void)} Value
 * @typedef {Record<string, Value>} Props
 * @typedef {{ tag: string, props: Props, children: readonly Child[] }} Drawing
 * @typedef {Drawing | string | number | boolean | null | undefined | readonly Child[]} Child
 */

/** Set as properties, because a control ignores these attributes once the user has changed it. */
const controlStates = new Set(['value', 'checked', 'selected'])

/** The objects that each element was last rendered from. @type {WeakMap<globalThis.Node, Drawing>} */
const drawn = new WeakMap()

/**
 * `h('a.row', { href }, 'text')` or `h('b', 'text')`. Properties: listeners (`onclick`), attributes, CSS variables
 * (`--share`), `class` in addition to the classes of the tag, `key` for list items, and `created`, which receives the
 * element once.
 *
 * @param {string} tag
 * @param {readonly (Props | Child)[]} rest the properties, if there are any, then the children
 * @returns {Drawing}
 */
export function h(tag, ...rest) {
  const [first] = rest
  const given = isProps(first) ? first : {}
  const [name = '', ...classes] = tag.split('.')
  if (given['class']) classes.push(String(given['class']))
  const props = classes.length > 0 ? { ...given, class: classes.join(' ') } : given
  return { tag: name, props, children: /** @type {Child[]} */ (given === first ? rest.slice(1) : rest) }
}

/** @param {Props | Child} value @returns {value is Props} */
function isProps(value) {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !('children' in value)
}

/**
 * Children that are `false` or undefined keep their position, so that later ones are still matched.
 *
 * @param {Element} parent
 * @param {readonly Child[]} children
 */
export function draw(parent, children) {
  const wanted = /** @type {readonly Exclude<Child, readonly Child[]>[]} */ (children.flat(9))
  const keyed = takeKeyed(parent, wanted)
  let place = parent.firstChild
  for (const child of wanted) {
    const key = keyOf(child)
    const old = place
    const node = drawNode(key === undefined ? place : keyed?.get(key), child)
    if (node === place) place = place.nextSibling
    else parent.insertBefore(node, place)
    // Remove the replaced node, or it would be compared with the next child, which would then be replaced too.
    if (old && node !== old && key === undefined && keyOf(drawn.get(old)) === undefined) {
      place = old.nextSibling
      old.remove()
    }
  }
  while (place) {
    const next = place.nextSibling
    place.remove()
    place = next
  }
}

/** Elements that had children with keys when they were last rendered. @type {WeakSet<Element>} */
const hadKeys = new WeakSet()

/**
 * Removes children whose keys are no longer there, and returns the others by their keys. Undefined if there are none, as
 * in most elements.
 *
 * @param {Element} parent
 * @param {readonly Child[]} wanted
 */
function takeKeyed(parent, wanted) {
  const hasKeys = wanted.some((child) => keyOf(child) !== undefined)
  if (!hasKeys && !hadKeys.delete(parent)) return undefined
  if (hasKeys) hadKeys.add(parent)
  const keys = new Set(wanted.map(keyOf))
  /** @type {Map<Value, ChildNode>} */
  const keyed = new Map()
  for (const node of Array.from(parent.childNodes)) {
    const key = keyOf(drawn.get(node))
    if (key === undefined) continue
    if (keys.has(key)) keyed.set(key, node)
    else node.remove()
  }
  return keyed
}

/** @param {Child} child */
function keyOf(child) {
  return child && typeof child === 'object' && 'props' in child ? child.props['key'] : undefined
}

/**
 * @param {ChildNode | null | undefined} old
 * @param {Exclude<Child, readonly Child[]>} child
 * @returns {ChildNode}
 */
function drawNode(old, child) {
  if (!child || typeof child !== 'object') {
    const text = typeof child === 'boolean' ? '' : String(child ?? '')
    if (!(old instanceof Text)) return document.createTextNode(text)
    if (old.data !== text) old.data = text
    return old
  }
  const before = old && drawn.get(old)
  // The very same object was rendered before.
  if (old && before === child) return old
  const same = before?.tag === child.tag && before.props['key'] === child.props['key']
  const element = same ? /** @type {HTMLElement} */ (old) : create(child.tag)
  setProps(element, same ? before.props : {}, child.props)
  draw(element, child.children)
  drawn.set(element, child)
  const { created } = child.props
  if (!same && typeof created === 'function') queueMicrotask(() => created(element))
  return element
}

/** @param {string} tag @returns {HTMLElement | SVGElement} */
function create(tag) {
  const isSvg = tag === 'svg' || tag === 'g' || tag === 'path'
  return isSvg ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag)
}

/**
 * @param {HTMLElement | SVGElement} element
 * @param {Props} before
 * @param {Props} after
 */
function setProps(element, before, after) {
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    const value = after[name]
    if (value === before[name] || name === 'key' || name === 'created') continue
    if (name.startsWith('--')) element.style.setProperty(name, String(value))
    else if (name.startsWith('on') || controlStates.has(name)) Reflect.set(element, name, value ?? null)
    else if (value === undefined || value === false) element.removeAttribute(name)
    else element.setAttribute(name, value === true ? '' : String(value))
  }
}
