/** Places groups around the edge of the picture, with their calls across the middle. Groups call each other in cycles, which columns cannot show. Pure. */

/**
 * @import { Layout, Point, Task } from './layout.js'
 * @typedef {{ at: Point, inward: Point }} Port where lines meet a box
 */

const marginPx = 16
const spacePx = 14
/** Between a column and the first line of a row. */
const clearancePx = 36
const sizeMin = { width: 1_000, height: 590 }

/**
 * Groups that mostly make calls are on the left, and groups that mostly receive calls are on the right.
 * @param {Task} task
 * @returns {Layout}
 */
export function ringLayout({ ids, pairs, size }) {
  const flow = new Map(ids.map((id) => [id, 0]))
  for (const [from, to] of pairs) flow.set(from, (flow.get(from) ?? 0) - 1).set(to, (flow.get(to) ?? 0) + 1)
  const rest = ids.toSorted((a, b) => (flow.get(a) ?? 0) - (flow.get(b) ?? 0))
  const perRow = size.isNarrow ? 0 : Math.floor((ids.length - 1) / 5)
  const perColumn = Math.ceil(ids.length / 2) - perRow
  const [left, top, bottom] = [rest.splice(0, perColumn), rest.splice(0, perRow), rest.splice(0, perRow)]
  const corner = { x: marginPx + size.width / 2, y: marginPx + size.height / 2 }
  const inset = { x: marginPx + size.width + clearancePx, y: corner.y + (perRow && size.height + spacePx) }
  const width = size.isNarrow
    ? 2 * (marginPx + size.width) + size.gap
    : Math.max(sizeMin.width, 2 * inset.x + (perRow - 1) * (size.width + spacePx))
  const height = Math.max(sizeMin.height, 2 * inset.y + (perColumn - 1) * (size.height + spacePx))
  /** @type {Layout} */
  const layout = { width, height, places: new Map(), bends: new Map(), ports: new Map() }
  /** @param {readonly string[]} side @param {Point} inward @param {(share: number) => Point} placeAt */
  const fill = (side, inward, placeAt) =>
    side.toSorted().forEach((id, at) => {
      const { x, y } = placeAt(side.length === 1 ? 0.5 : at / (side.length - 1))
      layout.places.set(id, { x, y })
      const edge = { x: x + (inward.x * size.width) / 2, y: y + (inward.y * size.height) / 2 }
      layout.ports?.set(id, { at: edge, inward })
    })
  const across = (/** @type {number} */ share) => Math.round(inset.x + share * (width - 2 * inset.x))
  const down = (/** @type {number} */ share) => Math.round(inset.y + share * (height - 2 * inset.y))
  fill(left, { x: 1, y: 0 }, (share) => ({ x: corner.x, y: down(share) }))
  fill(rest, { x: -1, y: 0 }, (share) => ({ x: width - corner.x, y: down(share) }))
  fill(top, { x: 0, y: 1 }, (share) => ({ x: across(share), y: corner.y }))
  fill(bottom, { x: 0, y: -1 }, (share) => ({ x: across(share), y: height - corner.y }))
  return layout
}

/** Outgoing lines are offset from the point where incoming lines arrive. @param {Port} from @param {Port} to @param {number} reachMax */
export function chord(from, to, reachMax) {
  const reach = Math.min(reachMax, 24 + Math.hypot(to.at.x - from.at.x, to.at.y - from.at.y) / 3)
  const [start, leaving] = [beside(from, 0, 9), beside(from, reach, 9)]
  const [arriving, neck, tip] = [beside(to, reach, -9), beside(to, 8, -9), beside(to, 1, -9)]
  const middle = {
    x: (start.x + 3 * (leaving.x + arriving.x) + neck.x) / 8,
    y: (start.y + 3 * (leaving.y + arriving.y) + neck.y) / 8,
  }
  return {
    path: `M${text(start)}C${[leaving, arriving, neck].map(text).join(' ')}`,
    head: `M${[beside(to, 9, -14), tip, beside(to, 9, -4)].map(text).join('L')}Z`,
    middle,
  }
}

/** @param {Port} port @param {number} ahead @param {number} aside @returns {Point} */
const beside = ({ at, inward: { x, y } }, ahead, aside) => ({
  x: at.x + x * ahead + Math.abs(y) * aside,
  y: at.y + y * ahead + Math.abs(x) * aside,
})

/** @param {Point} point */
const text = ({ x, y }) => `${Math.round(x)} ${Math.round(y)}`
