/** An address as typed, with or without a scheme, but without `user:password@`. For messages and reports. */
export function withoutLogin(address: string): string {
  const [, scheme = '', rest = ''] = /^([a-z]+:\/\/)?([^]*)$/i.exec(address) ?? []
  if (scheme === 'unix://') return address
  // An `@` after a plain host is part of the path. Otherwise the password may contain anything, even a slash.
  const hasPlainHost = /^([\w.-]+|\[[\da-f:.]+\])(:\d+)?\//i.test(rest)
  return hasPlainHost ? address : scheme + rest.slice(rest.lastIndexOf('@') + 1)
}
