/** Describes an invalid UUID with the messages of Go's libraries, which clients expect. Undefined for a valid one. */
export function uuidFault(id: string): string | undefined {
  if (id.length !== 36) return 'uuid string is wrong length'
  return /^.{8}(-.{4}){3}-.{12}$/.test(id) ? hexFault(id) : 'uuid is improperly formatted'
}

/** Like `uuidFault`, with the messages of Consul's database, which only checks the digits. */
export function lookupFault(id: string): string | undefined {
  if (id.length !== 36) return 'UUID must be 36 characters'
  const fault = hexFault(id)
  return fault && `Invalid UUID: ${fault}`
}

/** Names the first character that is neither a hexadecimal digit nor a dash. */
export function hexFault(id: string): string | undefined {
  const [wrong] = /[^\da-f-]/iu.exec(id) ?? []
  if (wrong === undefined) return undefined
  const code = (wrong.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  return `encoding/hex: invalid byte: U+${code} '${wrong}'`
}
