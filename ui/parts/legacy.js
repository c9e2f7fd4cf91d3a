/** Mounts a view that still uses `dom.js` as a component. */
import { effect, signal } from '@preact/signals'
import { h } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { lostAt } from '../data/connection.ts'
import { requiredQueries } from '../data/live.ts'
import { keepingFocus } from '../shell/arrival.ts'
import { ticks } from './clock.ts'
import { draw } from './dom.js'
import { navigate, setTitle } from './navigation.ts'
import { hasLoginEnded } from './reader.ts'
import { hasAccessControl } from './self.ts'

export const legacy = (open) => (props) => {
  const ref = useRef(null)
  useLayoutEffect(() => {
    const leaving = new AbortController()
    const query = { state: signal({}) }
    let view, frame
    const drawNow = () => {
      frame = 0
      if (!view || leaving.signal.aborted) return
      if (view.title) setTitle(view.title)
      keepingFocus(() => draw(ref.current, [view.draw()]))
      const bad = page.questions.find((each) => each.isDenied) ?? page.questions.find((each) => each.refusal)
      query.state.value = { status: bad && (bad.isDenied ? 'denied' : 'failed'), error: bad?.refusal }
    }
    const redraw = () => void (frame ||= requestAnimationFrame(drawNow))
    const page = { signal: leaving.signal, redraw, go: navigate, questions: [] }
    requiredQueries.value = [...requiredQueries.value, query]
    void Promise.resolve(open(page, props)).then((opened) => drawNow((view = opened)))
    const stop = effect(() => redraw(ticks.value, lostAt.value, hasAccessControl(), hasLoginEnded()))
    return () => {
      stop()
      leaving.abort()
      requiredQueries.value = requiredQueries.value.filter((each) => each !== query)
    }
  }, [])
  return h('div', { ref, style: { display: 'contents' } })
}
