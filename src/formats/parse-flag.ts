/** The words that Go's `strconv.ParseBool` accepts. */
const yes = new Set(['1', 't', 'T', 'true', 'TRUE', 'True'])
const no = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False'])

/** Undefined if it is neither. */
export function parseFlag(text: string): boolean | undefined {
  return yes.has(text) ? true : no.has(text) ? false : undefined
}
