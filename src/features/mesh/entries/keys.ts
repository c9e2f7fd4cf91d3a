/** The private key of an inline certificate is shown only to those who may write it. Pure. */
import type { Visibility } from '../../../api/reading/visibility.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { ConfigEntry } from './entry.ts'

export const hiddenKey = 'hidden'

const keyBlock = /-----BEGIN [A-Z\d ]{0,20}PRIVATE KEY-----.*?(?:-----END [A-Z\d ]*-----\s*|$)/gs

/** A combined PEM file with both the certificate and the key may be used in both fields. */
export function withoutKey<Entry extends { readonly kind: string; readonly certificate?: string }>(
  entry: Entry,
): Entry {
  if (entry.kind !== 'inline-certificate') return entry
  return { ...entry, certificate: (entry.certificate ?? '').replace(keyBlock, ''), privateKey: hiddenKey }
}

export const lacksKey = (entry: ConfigEntry): boolean =>
  entry.kind === 'inline-certificate' && entry.privateKey === hiddenKey

/** This check only decides what is shown, so trial mode must not record it as a use. */
export const writesKeys = (authorizer: Authorizer): boolean => authorizer.allowsAllBelow('mesh', 'write', '')

export function hidingKeys(
  visible: Visibility<readonly ConfigEntry[]>,
  seesKeys: (authorizer: Authorizer) => boolean = writesKeys,
): Visibility<readonly ConfigEntry[]> {
  return {
    isOpenTo: (authorizer) => visible.isOpenTo(authorizer) && seesKeys(authorizer),
    async partFor(all, authorizer) {
      const part = await visible.partFor(all, authorizer)
      const hides = !seesKeys(authorizer) && part.some(({ kind }) => kind === 'inline-certificate')
      return hides ? part.map((entry) => withoutKey(entry)) : part
    },
    lacksRows: (all, part) => part.length < all.length,
  }
}
