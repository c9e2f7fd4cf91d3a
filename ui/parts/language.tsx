/** The language of the page. Only the texts of the language in use are loaded. */
import type { ComponentChildren } from 'preact'
import type { Text, TextArguments, TextId, TextWith } from '../texts/types.ts'
import { reloadAt } from './focus.ts'

/** The native name of each language, by language tag. */
export const languages = { en: 'English', zh: '中文' }
const place = 'proconsul-language'

/** @param tag such as `zh-Hans-CN` */
const isKnown = (tag: string): tag is keyof typeof languages => Object.hasOwn(languages, tag)

/** The language that the user chose here, or else the first supported browser language. */
export const language =
  [localStorage.getItem(place) ?? '', ...navigator.languages]
    .map((tag) => tag.split('-')[0] ?? '')
    .find(isKnown) ?? 'en'
/** Dates and numbers use the user's regional format. */
const locale = navigator.languages.find((tag) => tag.startsWith(language)) ?? language
document.documentElement.lang = language === 'zh' ? 'zh-CN' : language

const { texts }: { texts: Readonly<Record<TextId, Text>> } = await (language === 'zh'
  ? import('../texts/zh.ts')
  : import('../texts/en.ts'))
const plural = new Intl.PluralRules(language)
const numbers = new Intl.NumberFormat(locale)
const percents = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 })

/** @param share from 0 to 1 */
export const percent = (share: number) => percents.format(share)

/** Remembers the choice, and reloads the page in that language. */
export function switchLanguage(tag: string) {
  localStorage.setItem(place, tag)
  reloadAt('.language')
}

/**
 * A text in the language of the page. `{name}` in it stands for a value of that name; `count` also selects singular or
 * plural.
 */
export function say<Id extends TextId>(id: Id, ...values: TextArguments<Id, string | number>): string
export function say(id: TextId, values?: Readonly<Record<string, string | number>>): string {
  const pattern = patternOf(id, values?.['count'])
  return values ? pattern.replaceAll(/\{(\w+)\}/g, (_, name) => written(values[name])) : pattern
}

/** Like `say`, but returns document nodes. Values may be elements or other sentences. Strings are treated as user-supplied names. */
export function sentence<Id extends TextId>(
  id: Id,
  ...values: TextArguments<Id, ComponentChildren>
): ComponentChildren[]
export function sentence(
  id: TextId,
  values: Readonly<Record<string, ComponentChildren>> = {},
): ComponentChildren[] {
  return patternOf(id, values['count'])
    .split(/\{(\w+)\}/)
    .map((part, place) => {
      if (place % 2 === 0) return part
      const value = values[part]
      return typeof value === 'string' ? verbatim(value) : typeof value === 'number' ? written(value) : value
    })
}

/** The words of all forms of a text, without its values. */
export function wordingOf(id: TextId): string {
  const forms = typeof texts[id] === 'string' ? [texts[id]] : Object.values(texts[id])
  return forms.join(' ').replaceAll(/\{\w+\}/g, ' ')
}

function patternOf(id: TextId, count: unknown) {
  const found = texts[id] ?? id
  if (typeof found === 'string') return found
  return (plural.select(Number(count)) === 'one' && found.one) || found.other
}

/** Numbers get the user's separators. */
export const written = (value: string | number | undefined) =>
  typeof value === 'number' ? numbers.format(value) : (value ?? '')

/** A user-supplied name or text. Browsers do not translate it, and its direction does not affect the surrounding text. */
export const verbatim = (text: string | undefined) => text && <bdi translate={false}>{text}</bdi>

/** @param parts joined as in a list; empty ones are left out */
export function list(parts: readonly ComponentChildren[]) {
  return parts.filter(Boolean).flatMap((part, place) => (place === 0 ? [part] : [say('comma'), part]))
}

const units: Readonly<Record<string, TextWith<'amount'>>> = {
  h: 'hours',
  m: 'minutes',
  s: 'seconds',
  ms: 'milliseconds',
}

/** @param text as the agent writes it: `1m30s` */
export const duration = (text: string) =>
  text.replaceAll(/(?<![\d.])([\d.]+)(ms|[hms])/g, (_, amount, unit) =>
    say(units[unit] ?? 'seconds', { amount }),
  )

/** Rounds down to the units that matter: “12 min”, “3 h 5 min”, “4 days”. */
export function lengthOf(ms: number) {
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

export const timeOf = (date: Date) => seconds.format(date)

export const minuteOf = (date: Date) => minutes.format(date)

export const shortDayOf = (date: Date) => shortDates.format(date)

/** The user's time zone, such as “CET” or “GMT+8”. */
export const zoneOf = (date: Date) =>
  zones.formatToParts(date).find(({ type }) => type === 'timeZoneName')?.value ?? ''

/** Recent days have names, such as “yesterday”. */
export function dayOf(date: Date) {
  const [day, today] = [date, new Date()].map((each) => new Date(each).setHours(0, 0, 0, 0))
  const difference = Math.round((Number(day) - Number(today)) / dayMs)
  return Math.abs(difference) > 1 ? dates.format(date) : days.format(difference, 'day')
}

export const dateOf = (date: Date) => say('dayAndTime', { day: dayOf(date), time: timeOf(date) })
