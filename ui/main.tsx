import { options, render } from 'preact'
import { ticks } from './parts/clock.ts'
import { followLink, openView, visit } from './parts/navigation.ts'
import { followReader } from './parts/reader.ts'
import { meetSelf } from './parts/self.ts'
import { onTokenChange } from './parts/session.ts'
import { App } from './shell/app.tsx'
import { keepingFocus } from './shell/arrival.ts'

options.debounceRendering = (flush) => queueMicrotask(() => keepingFocus(flush))
addEventListener('popstate', () => openView(visit.value.url))
addEventListener('click', followLink)
setInterval(() => ticks.value++, 10_000)
onTokenChange(meetSelf)
followReader()
openView()
document.body.replaceChildren()
keepingFocus(() => render(<App />, document.body))
