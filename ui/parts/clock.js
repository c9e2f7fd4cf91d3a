/** The time according to the agent's clock, so that a wrong clock in the browser does not distort durations. */

/** The header has whole seconds, and a response takes some time. */
const toleranceMs = 5_000
let aheadMs = 0

export const clusterNow = () => Date.now() + aheadMs

/** @param {Response} response */
export function setClock({ headers }) {
  const difference = Date.parse(headers.get('Date') ?? '') - Date.now()
  if (!Number.isNaN(difference)) aheadMs = Math.abs(difference) > toleranceMs ? difference : 0
}
