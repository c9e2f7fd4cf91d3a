/** Whether both ends have certificates that the other accepts. */
import { certificatesIn } from '../ca/pem.ts'
import { vaultRootName, type Root, type Roots } from '../ca/records.ts'
import {
  appendedTo,
  endText,
  isExpiring,
  isIntermediateOverdue,
  isRootExpiring,
  validityOf,
  type Supplied,
} from '../ca/validity.ts'
import type { Target } from './branches.ts'
import { about, valueOf, type Fact, type Facts, type Finding, type Instance } from './facts.ts'
import { oneLine, instanceLabel, roughly } from './words.ts'

const certificates = about('certificates')

export function explainAuthority(facts: Facts): Finding[] {
  const root = valueOf(facts.roots)?.roots.find(({ active }) => active)
  if (!root) return [explainRoot(facts)]
  const { nowMs } = facts
  return [
    explainRoot(facts),
    ...explainIntermediate(root, nowMs, 'this datacenter'),
    ...explainSupplied(appendedTo(root), nowMs),
  ]
}

function explainRoot({ roots, nowMs }: Facts): Finding {
  if ('problem' in roots) {
    if (roots.code !== 'mesh.disabled') return certificates('unknown', `the CA: ${roots.problem}`)
    return certificates(
      'failed',
      'the mesh is disabled',
      'remove connect { enabled = false } from the configuration',
    )
  }
  const root = roots.value.roots.find(({ active }) => active)
  // The placeholder root, for tools that wait for one, was not created by a log entry.
  if (!root || root.createIndex <= 1)
    return certificates('failed', 'there is no CA yet', "'proconsul info' on the leader reports why")
  const leftMs = root.notAfterMs - nowMs
  const remedy = "rotate it with 'proconsul connect ca set-config'"
  if (leftMs <= 0) return certificates('failed', `the root expired ${roughly(-leftMs)} ago`, remedy)
  const message = `the root${root.name === vaultRootName ? ' in Vault' : ''} is valid for ${roughly(leftMs)}`
  return isRootExpiring(root, nowMs) ? certificates('warning', message, remedy) : certificates('ok', message)
}

/** The last certificate signs the leaves in `place`, unless it has the root's key, as a cross-signed certificate does. */
function explainIntermediate(root: Root, nowMs: number, place: string): Finding[] {
  const [[last], [anchor]] = [
    certificatesIn(root.intermediateCerts.at(-1) ?? ''),
    certificatesIn(root.rootCert),
  ]
  if (!last || !anchor || last.publicKey.equals(anchor.publicKey)) return []
  const own = validityOf(last)
  if (!isIntermediateOverdue(own, root, nowMs)) return []
  const message = `the intermediate of ${place} was not renewed and ${endText(own.notAfterMs, nowMs)}`
  const remedy = "'proconsul info' on its leader gives the reason"
  return [certificates(own.notAfterMs <= nowMs ? 'failed' : 'warning', message, remedy)]
}

/** Whether an expired certificate fails the call depends on the software that verifies it. */
export function explainSupplied(all: readonly Supplied[], nowMs: number): Finding[] {
  return all
    .filter((each) => isExpiring(each, nowMs))
    .map(({ subject, notAfterMs, remedy }) =>
      certificates(
        notAfterMs <= nowMs ? 'unknown' : 'warning',
        `${subject} ${endText(notAfterMs, nowMs)}`,
        remedy,
      ),
    )
}

/** Only applies to a service on this host. */
export function explainLeaf({ leaves, roots, nowMs }: Facts, service: string, isNative: boolean): Finding[] {
  const name = `the leaf certificate of ${service}`
  if ('problem' in leaves) return [certificates('unknown', `${name}: ${leaves.problem}`)]
  const [leaf] = leaves.value
    .filter((each) => each.service === service)
    .toSorted((a, b) => b.validBeforeMs - a.validBeforeMs)
  if (!leaf && leaves.isPartial)
    return [
      certificates(
        'unknown',
        `the token sees no leaf certificate for ${service}`,
        `use a token with service:read on ${service}`,
      ),
    ]
  if (!leaf) {
    const reader = isNative
      ? "the application or 'connect grpc-certificates' keeps requesting it"
      : 'its proxy is running'
    const isInVault = valueOf(roots)?.roots.some((root) => root.active && root.name === vaultRootName)
    const vault = isInVault ? "; 'proconsul info' on the leader reports whether Vault is signing" : ''
    const remedy = `make sure that ${reader}, with a token that has service:write on ${service}${vault}`
    return [certificates('unknown', `this agent holds no leaf certificate for ${service}`, remedy)]
  }
  const leftMs = leaf.validBeforeMs - nowMs
  const renewal = leaf.problem && `, and its renewal fails: ${oneLine(leaf.problem)}`
  if (leftMs <= 0) return [certificates('failed', `${name} expired ${roughly(-leftMs)} ago${renewal}`)]
  return [certificates(renewal ? 'warning' : 'ok', `${name} is valid for ${roughly(leftMs)}${renewal}`)]
}

/** `theirs` are the roots of the target's datacenter, if it is a remote one. */
export function explainTrust(
  { roots, nowMs }: Facts,
  { datacenter }: Target,
  theirs: Fact<Roots> | undefined,
): Finding[] {
  const own = valueOf(roots)
  if (!own || !theirs) return []
  if ('problem' in theirs) return [certificates('unknown', `the CA of ${datacenter}: ${theirs.problem}`)]
  const other = theirs.value
  if (other.trustDomain.toLowerCase() !== own.trustDomain.toLowerCase()) {
    const message = `${datacenter} has a separate mesh: its trust domain is ${other.trustDomain || 'not set'}, and not ${own.trustDomain}`
    return [
      certificates('failed', message, 'give the servers of all datacenters the same primary_datacenter'),
    ]
  }
  const knows = (one: Roots, { activeRootId }: Roots): boolean =>
    one.roots.some(({ id }) => id === activeRootId)
  if (knows(own, other) && knows(other, own))
    return other.roots.flatMap((root) => (root.active ? explainIntermediate(root, nowMs, datacenter) : []))
  const remedy = "'proconsul info' on the leaders reports why a CA is out of sync with the primary datacenter"
  return [certificates('unknown', `${datacenter} and this datacenter have different roots`, remedy)]
}

/** Service names are case-insensitive in the catalog, but case-sensitive in certificates. */
export function explainIdentity(receiver: Instance, shown: string, { service }: Target): Finding[] {
  if (shown === service) return []
  const message = `${instanceLabel(receiver)} has the certificate of ${shown}, and the caller expects that of ${service}`
  return [
    certificates('failed', message, `write ${shown} in the upstream, and in all entries that lead there`),
  ]
}
