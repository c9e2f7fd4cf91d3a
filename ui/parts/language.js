/** The language of the page. Only the texts of the language in use are loaded. */
import { h } from './dom.js'
import { reloadAt } from './focus.js'

/**
 * @import { Child } from './dom.js'
 * @import { texts as english } from '../texts/en.js'
 * @import { texts as ofMesh } from '../texts/mesh/en.js'
 * @import { texts as ofHealth } from '../texts/health/en.js'
 * @import { texts as ofAccess } from '../texts/access/en.js'
 * @typedef {typeof english & typeof ofHealth & typeof ofMesh & typeof ofAccess} Texts
 * @typedef {string | { one?: string, other: string }} Text with `one`, `other` is for all other counts
 * @typedef {Readonly<Record<keyof typeof english, Text>>} Translation
 */

/** The native name of each language, by language tag. */
export const languages = { en: 'English', zh: '中文' }
const place = 'proconsul-language'

/** @param {string} tag such as `zh-Hans-CN` @returns {tag is keyof typeof languages} */
const isKnown = (tag) => Object.hasOwn(languages, tag)

/** The language that the user chose here, or else the first supported browser language. */
export const language =
  [localStorage.getItem(place) ?? '', ...navigator.languages]
    .map((tag) => tag.split('-')[0] ?? '')
    .find(isKnown) ?? 'en'
/** Dates and numbers use the user's regional format. */
const locale = navigator.languages.find((tag) => tag.startsWith(language)) ?? language
document.documentElement.lang = language === 'zh' ? 'zh-CN' : language

const parts = await Promise.all([import(`../texts/${language}.js`), import(`../texts/health/${language}.js`)])
/** @type {Readonly<Record<string, Text>>} */
const texts = { ...parts[0].texts, ...parts[1].texts }
const plural = new Intl.PluralRules(language)
const numbers = new Intl.NumberFormat(locale)
const percents = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 })

/** For views that load their own texts. @param {Readonly<Record<string, Text>>} more */
export const addTexts = (more) => void Object.assign(texts, more)

/** @param {number} share from 0 to 1 */
export const percent = (share) => percents.format(share)

/** Remembers the choice, and reloads the page in that language. @param {string} tag */
export function useLanguage(tag) {
  localStorage.setItem(place, tag)
  reloadAt('.language')
}

/**
 * A text in the language of the page. `{name}` in it stands for a value of that name; `count` also selects singular or
 * plural.
 *
 * @param {keyof Texts} id
 * @param {Readonly<Record<string, string | number>>} [values]
 */
export function say(id, values) {
  const pattern = patternOf(id, values?.['count'])
  return values ? pattern.replaceAll(/\{(\w+)\}/g, (_, name) => written(values[name])) : pattern
}

/**
 * Like `say`, but returns document nodes. Values may be elements or other sentences. Strings are treated as user-supplied names.
 *
 * @param {keyof Texts} id
 * @param {Readonly<Record<string, Child>>} values
 * @returns {readonly Child[]}
 */
export function sentence(id, values) {
  return patternOf(id, values['count'])
    .split(/\{(\w+)\}/)
    .map((part, place) => {
      const value = place % 2 === 0 ? [part] : values[part]
      return typeof value === 'string' ? verbatim(value) : typeof value === 'number' ? written(value) : value
    })
}

/** @param {keyof Texts} id @param {unknown} count */
function patternOf(id, count) {
  const found = texts[id] ?? id
  if (typeof found === 'string') return found
  return (plural.select(Number(count)) === 'one' && found.one) || found.other
}

/** Numbers get the user's separators. @param {string | number | undefined} value */
export const written = (value) => (typeof value === 'number' ? numbers.format(value) : (value ?? ''))

/**
 * A user-supplied name or text. Browsers do not translate it, and its direction does not affect the surrounding text.
 *
 * @param {string | undefined} text
 */
export const verbatim = (text) => text && h('bdi', { translate: 'no' }, text)

/** @param {readonly Child[]} parts joined as in a list; empty ones are left out */
export function list(parts) {
  return parts.filter(Boolean).flatMap((part, place) => (place === 0 ? [part] : [say('comma'), part]))
}

/** @type {Readonly<Record<string, keyof Texts>>} */
const units = { h: 'hours', m: 'minutes', s: 'seconds', ms: 'milliseconds' }

/** @param {string} text as the agent writes it: `1m30s` */
export const duration = (text) =>
  text.replaceAll(/([\d.]+)(ms|[hms])/g, (_, amount, unit) => say(units[unit] ?? 'seconds', { amount }))

/** Rounds down to the units that matter: “12 min”, “3 h 5 min”, “4 days”. @param {number} ms */
export function lengthOf(ms) {
  const minutes = Math.floor(ms / 60_000)
  const hours = Math.floor(minutes / 60)
  if (minutes < 1) return say('underAMinute')
  if (hours < 1) return say('countMinutes', { count: minutes })
  if (hours >= 48) return say('countDays', { count: Math.floor(hours / 24) })
  if (hours >= 6 || minutes % 60 === 0) return say('countHours', { count: hours })
  return say('hoursAndMinutes', { hours, minutes: minutes % 60 })
}

const seconds = new Intl.DateTimeFormat(locale, { timeStyle: 'medium' })
const minutes = new Intl.DateTimeFormat(locale, { timeStyle: 'short' })
const dates = new Intl.DateTimeFormat(locale, { dateStyle: 'medium' })
const shortDates = new Intl.DateTimeFormat(locale, { month: 'short', day: 'numeric' })
const days = new Intl.RelativeTimeFormat(locale, { numeric: 'auto' })
const zones = new Intl.DateTimeFormat(locale, { timeZoneName: 'short' })
const dayMs = 86_400_000

/** @param {Date} date */
export const timeOf = (date) => seconds.format(date)

/** @param {Date} date */
export const minuteOf = (date) => minutes.format(date)

/** @param {Date} date */
export const shortDayOf = (date) => shortDates.format(date)

/** The user's time zone, such as “CET” or “GMT+8”. @param {Date} date */
export const zoneOf = (date) =>
  zones.formatToParts(date).find(({ type }) => type === 'timeZoneName')?.value ?? ''

/** Recent days have names, such as “yesterday”. @param {Date} date */
export function dayOf(date) {
  const [day, today] = [date, new Date()].map((each) => new Date(each).setHours(0, 0, 0, 0))
  const difference = Math.round((Number(day) - Number(today)) / dayMs)
  return Math.abs(difference) > 1 ? dates.format(date) : days.format(difference, 'day')
}

/** @param {Date} date */
export const dateOf = (date) => say('dayAndTime', { day: dayOf(date), time: timeOf(date) })
