/** Positions vertices and lines. Only a change in the drawn calls causes new columns. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { root } from '../parts/addresses.ts'
import type { Calls } from './calls.ts'
import { type Edge } from './calls.ts'
import type { Layout, Line, Size, Task } from './geometry.ts'
import { chord, ringLayout, trackLine } from './ring.ts'
import type { Part } from './selection.ts'

/** A phone has room for two narrow columns. */
export const size: Task['size'] =
  innerWidth < 720
    ? { width: 156, height: 52, gap: 44, isNarrow: true }
    : { width: 184, height: 52, gap: 84, isNarrow: false }
/** Between the columns of a picture that must fit the window. */
const fittingGap = { deep: 48, flat: 160 }
/** Columns that need more room would be unreadable once they fit the window. A ring takes their place. */
const fittingMax: Size = { width: 1_400, height: 860 }
const cachedMax = 8
const cache = new Map<string, Layout>()

/** Undefined until it is ready. */
export function useLayout(
  { vertices, edges, isGrouped, mustFit }: Part,
  calls: Calls,
): Layout | 'failed' | undefined {
  const isRing = isGrouped || (mustFit && size.isNarrow)
  // A phone shows only the top of its column, so the worst comes first.
  const ordered = isRing && size.isNarrow ? calls.worstFirst(vertices) : vertices
  const task: Task = {
    ids: ordered.map(({ ID }) => ID),
    pairs: edges.map(({ From, To }) => [From, To]),
    size: mustFit ? { ...size, gap: hasChain(edges) ? fittingGap.deep : fittingGap.flat } : size,
  }
  const columns = useColumns(isRing ? undefined : task)
  const isTooLarge =
    typeof columns === 'object' && (columns.width > fittingMax.width || columns.height > fittingMax.height)
  return isRing || (mustFit && isTooLarge) ? ringLayout(task) : columns
}

/** Whether more than two columns are needed. */
const hasChain = (edges: readonly Edge[]): boolean =>
  edges.some(({ To }) => edges.some(({ From }) => From === To))

function useColumns(task: Task | undefined): Layout | 'failed' | undefined {
  const key = task ? JSON.stringify(task) : ''
  const idle = useRef<Worker | undefined>(undefined)
  const [result, setResult] = useState<{ key: string; layout: Layout | 'failed' }>()
  useLayoutEffect(() => () => idle.current?.terminate(), [])
  useLayoutEffect(() => {
    if (!task || cache.has(key)) return undefined
    const worker = idle.current ?? new Worker(`${root}layout-worker.js`, { type: 'module' })
    const listening = new AbortController()
    idle.current = undefined
    const finish = ({ data: layout }: MessageEvent<Layout>): void => {
      const [oldest = ''] = cache.set(key, layout).keys()
      if (cache.size > cachedMax) cache.delete(oldest)
      idle.current = worker
      setResult({ key, layout })
    }
    const fail = (event: Event): void => {
      event.preventDefault()
      setResult({ key, layout: 'failed' })
    }
    worker.addEventListener('message', finish, listening)
    worker.addEventListener('error', fail, listening)
    worker.postMessage(task, [])
    return () => {
      listening.abort()
      if (idle.current !== worker) worker.terminate()
    }
  }, [key])
  return result?.key === key ? result.layout : cache.get(key)
}

/** Lines run straight through columns and curve between them. `middle` is the midpoint of the last curve. */
export function lineOf(
  { places, bends, ports }: Layout,
  { From, To }: Edge,
  track: number,
): Line | undefined {
  const [start, finish] = [ports?.get(From), ports?.get(To)]
  if (start && finish) return size.isNarrow ? trackLine(start, finish, track) : chord(start, finish)
  const [from, to, between] = [places.get(From), places.get(To), bends.get(`${From}\n${To}`)]
  if (!from || !to || !between) return undefined
  const way = Math.sign(to.x - from.x) || 1
  const half = (way * size.width) / 2
  // Offset a reverse call, so that it does not hide the forward call.
  const shift = way < 0 ? 12 : 0
  let [x, y] = [from.x + half, from.y + shift]
  let path = `M${x} ${y}`
  let middle = { x, y }
  for (const next of [...between, { x: to.x - 2 * way, y: to.y + shift }]) {
    const end = next.x - half
    middle = { x: (x + end) / 2, y: (y + next.y) / 2 }
    path += `C${middle.x} ${y} ${middle.x} ${next.y} ${end} ${next.y}`
    ;[x, y] = [between.includes(next) ? next.x + half : end, next.y]
    path += `H${x}`
  }
  return { path, head: `M${x - 7 * way} ${y - 4}L${x} ${y}L${x - 7 * way} ${y + 4}Z`, middle }
}
