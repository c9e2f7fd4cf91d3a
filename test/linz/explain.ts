import type { Impasse, Operation } from './linz.ts'

const shownMax = 12

export function explain(
  subject: string,
  { order, state, stuck }: Impasse<unknown, unknown, unknown>,
): string {
  const lines = [
    `${subject} is not linearizable. ${order.length} operations fit, the last ones in this order:`,
    ...order.slice(-shownMax).map(tell),
    `Then it is ${JSON.stringify(state)}, and none of these can come next:`,
    ...stuck.slice(0, shownMax).map(tell),
  ]
  return lines.join('\n  ')
}

function tell({ input, output, calledAt, returnedAt }: Operation<unknown, unknown>): string {
  const answer = output === undefined ? 'no answer' : JSON.stringify(output)
  return `${calledAt} to ${returnedAt}: ${JSON.stringify(input)} -> ${answer}`
}
