/** Places groups around the edge of the picture, with their calls across the middle. Groups call each other in cycles, which columns cannot show. Pure. */
import type { Layout, Line, Point, Port, Size, Task } from './geometry.ts'

const marginPx = 16
const spacePx = 14
/** Between a column and the first line of a row. */
const clearancePx = 36
const rowGapPx = 8
const columnPx = 196
const tracksPx = 108
const reachMax = 240
const sizeMin = { width: 1_000, height: 520 }

/** Groups that mostly make calls are on the left, and groups that mostly receive calls are on the right. */
export function ringLayout({ ids, pairs, size }: Task): Layout {
  if (size.isNarrow) return columnLayout(ids, size)
  const flow = new Map(ids.map((id) => [id, 0]))
  for (const [from, to] of pairs) flow.set(from, (flow.get(from) ?? 0) - 1).set(to, (flow.get(to) ?? 0) + 1)
  const rest = ids.toSorted((a, b) => (flow.get(a) ?? 0) - (flow.get(b) ?? 0))
  const perRow = Math.floor((ids.length - 1) / 5)
  const perColumn = Math.ceil(ids.length / 2) - perRow
  const [left, top, bottom] = [rest.splice(0, perColumn), rest.splice(0, perRow), rest.splice(0, perRow)]
  const corner = { x: marginPx + size.width / 2, y: marginPx + size.height / 2 }
  const inset = { x: marginPx + size.width + clearancePx, y: corner.y + (perRow && size.height + spacePx) }
  const width = Math.max(sizeMin.width, 2 * inset.x + (perRow - 1) * (size.width + spacePx))
  const height = Math.max(sizeMin.height, 2 * inset.y + (perColumn - 1) * (size.height + spacePx))
  const layout: Layout = {
    width,
    height,
    boxWidth: size.width,
    places: new Map(),
    bends: new Map(),
    ports: new Map(),
  }
  const fill = (side: readonly string[], inward: Point, placeAt: (share: number) => Point) =>
    side.toSorted().forEach((id, at) => {
      const { x, y } = placeAt(side.length === 1 ? 0.5 : at / (side.length - 1))
      layout.places.set(id, { x, y })
      const edge = { x: x + (inward.x * size.width) / 2, y: y + (inward.y * size.height) / 2 }
      layout.ports?.set(id, { at: edge, inward })
    })
  const rowPx = (perRow - 1) * (size.width + spacePx)
  const across = (share: number) => Math.round(width / 2 + (share - 0.5) * rowPx)
  const down = (share: number) => Math.round(inset.y + share * (height - 2 * inset.y))
  fill(left, { x: 1, y: 0 }, (share) => ({ x: corner.x, y: down(share) }))
  fill(rest, { x: -1, y: 0 }, (share) => ({ x: width - corner.x, y: down(share) }))
  fill(top, { x: 0, y: 1 }, (share) => ({ x: across(share), y: corner.y }))
  fill(bottom, { x: 0, y: -1 }, (share) => ({ x: across(share), y: height - corner.y }))
  return layout
}

/** On a phone, the boxes stand in one column, and the lines run beside it. */
function columnLayout(ids: readonly string[], { height }: Size): Layout {
  const width = columnPx
  const yOf = (at: number) => marginPx + at * (height + rowGapPx) + height / 2
  return {
    width: width + tracksPx,
    boxWidth: width,
    height: yOf(ids.length - 1) + height / 2 + marginPx,
    places: new Map(ids.map((id, at) => [id, { x: rowGapPx + width / 2, y: yOf(at) }])),
    bends: new Map(),
    ports: new Map(
      ids.map((id, at) => [id, { at: { x: rowGapPx + width, y: yOf(at) }, inward: { x: 1, y: 0 } }]),
    ),
  }
}

/** Outgoing lines are offset from the point where incoming lines arrive. */
export function chord(from: Port, to: Port): Line {
  const reach = Math.min(reachMax, 24 + Math.hypot(to.at.x - from.at.x, to.at.y - from.at.y) / 3)
  const [start, leaving] = [beside(from, 0, 9), beside(from, reach, 9)]
  const [arriving, neck] = [beside(to, reach, -9), beside(to, 8, -9)]
  const middle = {
    x: (start.x + 3 * (leaving.x + arriving.x) + neck.x) / 8,
    y: (start.y + 3 * (leaving.y + arriving.y) + neck.y) / 8,
  }
  return {
    path: `M${text(start)}C${[leaving, arriving, neck].map(text).join(' ')}`,
    head: headAt(to),
    middle,
  }
}

/** Beside a column, all calls to one box share a vertical track. `track` is its place, above 0 and up to 1. */
export function trackLine(from: Port, to: Port, track: number): Line {
  const [start, end] = [beside(from, 0, 9), beside(to, 8, -9)]
  const x = start.x + 24 + track * (tracksPx - 44)
  const bend = 10 * Math.sign(end.y - start.y)
  return {
    path: `M${text(start)}H${x - 10}q10 0 10 ${bend}V${end.y - bend}q0 ${bend} -10 ${bend}H${end.x}`,
    head: headAt(to),
    middle: beside(from, 18, 9),
  }
}

const headAt = (to: Port): string =>
  `M${[beside(to, 9, -14), beside(to, 1, -9), beside(to, 9, -4)].map(text).join('L')}Z`

const beside = ({ at, inward: { x, y } }: Port, ahead: number, aside: number): Point => ({
  x: at.x + x * ahead + Math.abs(y) * aside,
  y: at.y + y * ahead + Math.abs(x) * aside,
})

const text = ({ x, y }: Point) => `${Math.round(x)} ${Math.round(y)}`
