/** The records are the generated types. These adjust one where Consul's agents, or the SDK's promises, differ. */

export type Amended<T, Fields> = Omit<T, keyof Fields> & Fields
export type Optional<T, Name extends keyof T> = Amended<T, Partial<Pick<T, Name>>>
export type Needed<T, Name extends keyof T> = Amended<T, Required<Pick<T, Name>>>

/** The item of a list. */
export type Item<List> = List extends readonly (infer Each)[] ? Each : never

/** Allows further fields. */
export type Open<T> = T & { readonly [field: string]: unknown }

/** Only these fields are sure to be there, and further ones are allowed. */
export type Mainly<T, Name extends keyof T> = Open<Needed<Partial<T>, Name>>
