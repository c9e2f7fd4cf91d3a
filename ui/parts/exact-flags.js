/** Key flags have 64 bits, and locks use all of them. A JavaScript number would round them. */

/** Like `JSON.parse`, but flags become strings with the digits as written. @param {string} text */
export const parseWithFlags = (text) =>
  JSON.parse(text.replaceAll(/("flags"\s*:\s*)(-?\d[\d.e+-]*)/gi, '$1"$2"'))

/** Like `JSON.stringify`, but flags become numbers again. @param {unknown} value @param {string} [indent] */
export const stringifyWithFlags = (value, indent) =>
  JSON.stringify(value, undefined, indent).replaceAll(/("flags": ?)"(\d+)"/gi, '$1$2')
