/** What a root's constraints forbid the CA to sign. Import this only when needed, like `certificates.ts`. */
import type { X509Certificate } from 'node:crypto'
import { id_ce_nameConstraints, NameConstraints, type GeneralSubtrees } from '@peculiar/asn1-x509'
import { BoundedMap } from '../../../base/bounded-map.ts'
import { processLocal } from '../../../base/process-local.ts'
import { contentOf, extensionIn, pathLengthOf } from '../../../rpc/certificate.ts'
import { certificatesIn } from './pem.ts'

/** Parsing a root takes longer than the write that asks about it. */
const roots = processLocal(() => new BoundedMap<string, X509Certificate | undefined>({ countMax: 2 }))

function rootIn(pem: string): X509Certificate | undefined {
  return roots.getOrInsertComputed(pem, () => certificatesIn(pem)[0])
}

/** Undefined if the root has no DNS name constraints. A single forbidden name invalidates the whole leaf. */
export function hostFilterOf(rootCert: string): ((name: string) => boolean) | undefined {
  const root = rootIn(rootCert)
  const constraints = root && extensionIn(contentOf(root), id_ce_nameConstraints, NameConstraints)
  const domainsIn = (subtrees: GeneralSubtrees | undefined): string[] =>
    [...(subtrees ?? [])].flatMap(({ base }) => base.dNSName?.toLowerCase() ?? [])
  const permitted = domainsIn(constraints?.permittedSubtrees)
  const excluded = domainsIn(constraints?.excludedSubtrees)
  if (permitted.length + excluded.length === 0) return undefined
  return (name) =>
    (permitted.length === 0 || permitted.some((domain) => isWithin(name, domain))) &&
    // Some libraries also reject a wildcard that could match an excluded name.
    !excluded.some((domain) => isWithin(name, domain) || name === domain.replace(/^[^.]+/, '*'))
}

/** A domain with a leading dot matches only its subdomains. */
const isWithin = (name: string, domain: string): boolean =>
  domain === '' ||
  (`.${name}`.endsWith(domain.startsWith('.') ? domain : `.${domain}`) && `.${name}` !== domain)

/** Warnings about a root that is otherwise usable. `others` are the other datacenters. */
export function rootWarnings(rootCert: string, others: readonly string[]): string[] {
  const warnings: string[] = []
  const root = rootIn(rootCert)
  if (others.length > 0 && root && pathLengthOf(root) === 0)
    warnings.push(
      'the root has a path length of 0, so it cannot sign intermediates for other datacenters. Datacenters with this primary_datacenter ' +
        'LOSE THEIR CALLS to and from this one, at the latest when the old root is removed. Rotate to a root with a path length of 1 or more',
    )
  if (hostFilterOf(rootCert))
    warnings.push(
      'the root has name constraints for DNS names. Ingress gateway certificates omit the hosts that these constraints forbid, ' +
        'and callers that verify such a name fail',
    )
  return warnings
}
