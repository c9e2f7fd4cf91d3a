/** Lays a graph out with dagre, which can take seconds, in a thread of its own. */
import { Graph, layout } from '@dagrejs/dagre'
import type { Layout, Task } from './geometry.ts'

addEventListener('message', ({ data }: MessageEvent<Task>) => postMessage(layOut(data)))

/** Vertices are passed to dagre as numbers, because it stores names as keys of plain objects. */
function layOut({ ids, pairs, size }: Task): Layout {
  const graph = new Graph()
  graph.setGraph({ rankdir: 'LR', nodesep: 14, edgesep: 8, ranksep: size.gap, marginx: 20, marginy: 20 })
  const numbers = new Map(ids.map((id, at) => [id, String(at)]))
  const numberOf = (id: string) => numbers.get(id) ?? ''
  for (const id of ids) graph.setNode(numberOf(id), { width: size.width, height: size.height })
  for (const [from, to] of pairs) graph.setEdge(numberOf(from), numberOf(to), {})
  layout(graph)
  const pointOf = ({ x, y }: { x: number; y: number }) => ({
    x: Math.round(x),
    y: Math.round(y),
  })
  // Every second point lies in a gap between columns, and the first and the last on a vertex.
  const inColumns = (points: { x: number; y: number }[]) =>
    points
      .slice(1, -1)
      .filter((_, at) => at % 2 === 1)
      .map(pointOf)
  return {
    width: graph.graph().width,
    height: graph.graph().height,
    boxWidth: size.width,
    places: new Map(ids.map((id) => [id, pointOf(graph.node(numberOf(id)))])),
    bends: new Map(
      pairs.map(([from, to]) => [
        `${from}\n${to}`,
        inColumns(graph.edge(numberOf(from), numberOf(to)).points),
      ]),
    ),
  }
}
