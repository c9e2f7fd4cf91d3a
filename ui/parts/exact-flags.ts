/** Key flags have 64 bits, and locks use all of them. A JavaScript number would round them. */

export type WithExactFlags<T> = Omit<T, 'Flags'> & { Flags: string }

/** Like `JSON.parse`, but flags become strings with the digits as written. */
export const parseWithFlags = (text: string): unknown =>
  JSON.parse(text.replaceAll(/("flags"\s*:\s*)(-?\d[\d.e+-]*)/gi, '$1"$2"'))

/** Like `JSON.stringify`, but flags become numbers again. */
export const stringifyWithFlags = (value: unknown, indent?: string) =>
  JSON.stringify(value, undefined, indent).replaceAll(/("flags": ?)"(\d+)"/gi, '$1$2')
