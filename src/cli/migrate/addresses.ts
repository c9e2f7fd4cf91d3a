/** Splits lists of addresses and removes their logins. */
import { withoutLogin } from '../../net/without-login.ts'
import { CliError } from '../cli-error.ts'

export function separate(typed: readonly string[]): readonly string[] {
  return typed.flatMap((each) => addressesIn(each.trim())).filter(Boolean)
}

function addressesIn(list: string): string[] {
  if (!list.includes('@')) return list.split(',').map((each) => each.trim())
  // `a:1,b@c` is two addresses, and `a:1/b@c` has a path, but both could also have a password that begins
  // with 1. So the message must not quote them.
  const address = withoutLogin(list)
  const hasAtInPath = address.includes('@') && !address.startsWith('unix://')
  if (list.includes(',') || hasAtInPath) {
    throw new CliError(
      'An address has an @, and it is unclear what belongs to a password. Remove the login, which is never sent; CONSUL_HTTP_AUTH=USER:PASSWORD sends one. In a path, write @ as %40.',
    )
  }
  return [address]
}
