/** A parsed filter expression, before it is matched with the fields of rows. */

/** With Consul's names, which appear in error messages. */
export type Operator =
  | 'Equal'
  | 'Not Equal'
  | 'In'
  | 'Not In'
  | 'Is Empty'
  | 'Is Not Empty'
  | 'Matches'
  | 'Not Matches'
  | Ordering

/** Consul lacks these operators, so only notification filters support them. */
export type Ordering = 'Less' | 'At Most' | 'Greater' | 'At Least'

export interface Comparison {
  readonly kind: 'comparison'
  /** `Meta["a b"].c` is `Meta`, `a b`, `c`. */
  readonly selector: readonly string[]
  readonly operator: Operator
  /** Undefined for operators without a value. */
  readonly value: string | undefined
}

export type Expression =
  | Comparison
  | { readonly kind: 'and' | 'or'; readonly parts: readonly Expression[] }
  | { readonly kind: 'not'; readonly part: Expression }
