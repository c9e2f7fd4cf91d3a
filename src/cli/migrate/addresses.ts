/** Splits lists of addresses and removes their logins, although a password may contain commas too. */
import { withoutLogin } from '../../net/without-login.ts'
import { CliError } from '../cli-error.ts'

const address = /^([a-z]+:\/\/)?(\[[^\]]*\]|[^:/]*)(:\d+)?(\/.*)?$/is
const beforeScheme = /,(?= *[a-z]+:\/\/)/i
const nameAndPassword = /^([a-z]+:\/\/)?[^:/[]*:\d/i
const loginWithoutPassword = /^[^:]*@/

export function separate(typed: readonly string[]): readonly string[] {
  return typed
    .flatMap((each) => each.split(beforeScheme))
    .flatMap(addressesIn)
    .filter(Boolean)
}

/** A comma belongs to a password if the text before it is no address, and a login ends after it. */
function addressesIn(list: string): string[] {
  const pieces = list.split(',')
  const lastLoginAt = pieces.findLastIndex((piece) => piece.includes('@'))
  const addresses: string[] = []
  let start = 0
  for (const [at, piece] of pieces.entries()) {
    const earlier = pieces.slice(0, start).join(',')
    if (at === start && loginWithoutPassword.test(piece) && earlier.includes(':')) throw ambiguous()
    const text = pieces.slice(start, at + 1).join(',')
    const found = withoutLogin(text.trim())
    if (at < lastLoginAt && !address.test(found)) continue
    const mayBeginLogin = at < lastLoginAt && !text.includes('@') && nameAndPassword.test(text)
    if (mayBeginLogin) throw ambiguous()
    addresses.push(found)
    start = at + 1
  }
  return addresses
}

/** `a:1,b@c` is two addresses, or one with the password `1,b`. So the message must not quote it. */
const ambiguous = (): CliError =>
  new CliError(
    'A comma before an @ may separate two addresses, or be part of a password. Remove the logins, which are not sent, or give each address separately.',
  )
