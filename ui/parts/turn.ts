/**
 * All windows of a browser share six connections to an agent, so only the most recently used visible window may hold blocking queries.
 * The others poll.
 */

const windows = new BroadcastChannel('proconsul-turn')
let turn = new AbortController()
let claimedAt = 0

/** Aborted while it is the turn of another window. */
export const ownTurn = () => turn.signal

function claim() {
  if (document.hidden) return
  // The random fraction breaks ties between windows that claim simultaneously.
  claimedAt = Date.now() + Math.random()
  if (turn.signal.aborted) turn = new AbortController()
  windows.postMessage({ claimedAt })
}

function release() {
  if (!turn.signal.aborted) windows.postMessage({ isFree: true })
  turn.abort()
}

windows.addEventListener('message', ({ data }) => {
  if (data.isFree) claim()
  else if (data.claimedAt > claimedAt) turn.abort()
})
addEventListener('focus', claim)
addEventListener('pagehide', release)
document.addEventListener('visibilitychange', () => (document.hidden ? release() : claim()))
claim()
