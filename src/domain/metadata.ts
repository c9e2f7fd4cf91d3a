/** Metadata of nodes and services. */
export const metadataPairsMax = 64
const keyCharactersMax = 128
export const metadataValueLengthMax = 512

/** Returns why a pair is invalid, with Consul's error message, or undefined. */
export function metadataFault(key: string, value: string): string | undefined {
  if (key === '') return 'Key cannot be blank'
  if (!/^[\w-]+$/.test(key)) return 'Key contains invalid characters'
  if (key.length > keyCharactersMax) return `Key is too long (limit: ${keyCharactersMax} characters)`
  if (key.startsWith('consul-')) return "Key prefix 'consul-' is reserved for internal use"
  if (value.length <= metadataValueLengthMax) return undefined
  return `Value is too long (limit: ${metadataValueLengthMax} characters)`
}
