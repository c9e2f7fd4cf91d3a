/** The types of texts and of their parameters, derived from the English ones. */
import type { texts } from './en.ts'

/** With `one`, `other` is for all other counts. */
export type Text = string | { readonly one?: string; readonly other: string }
export type Translation<Texts> = Readonly<Record<keyof Texts, Text>>
type English = typeof texts
export type TextId = keyof English

type Placeholders<T> = T extends `${string}{${infer Name}}${infer Rest}` ? Name | Placeholders<Rest> : never

type ParametersById = {
  [Id in TextId]: English[Id] extends string
    ? Placeholders<English[Id]>
    : 'count' | Placeholders<English[Id][keyof English[Id]]>
}

export type ParameterOf<Id extends TextId> = ParametersById[Id]

/** The texts that need no parameters other than these. */
export type TextWith<Name extends string = never> = {
  [Id in TextId]: [ParameterOf<Id>] extends [Name] ? Id : never
}[TextId]

export type TextArguments<Id extends TextId, Value> = [ParameterOf<Id>] extends [never]
  ? []
  : [values: Readonly<Record<ParameterOf<Id>, Value>>]
