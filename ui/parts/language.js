/** For views that still use `dom.js`. */
import { h } from './dom.js'
import { patternOf, written } from './language.tsx'

export * from './language.tsx'
export const verbatim = (text) => text && h('bdi', { translate: 'no' }, text)
export const sentence = (id, values) =>
  patternOf(id, values['count'])
    .split(/\{(\w+)\}/)
    .map((part, place) => {
      const value = place % 2 === 0 ? [part] : values[part]
      return typeof value === 'string' ? verbatim(value) : typeof value === 'number' ? written(value) : value
    })
