/** The hash of the overrides that changed a chain. It must match Consul's, because Envoy cluster and stat names contain it. */
import type { ChainOverrides } from './chain.ts'

/** The 64-bit FNV-1 hash. */
function hashOf(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n
  for (const byte of bytes) hash = BigInt.asUintN(64, hash * 0x100000001b3n) ^ BigInt(byte)
  return hash
}

const ofText = (text: string): bigint => hashOf(Buffer.from(text))

function ofNumbers(...numbers: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * numbers.length)
  for (const [at, each] of numbers.entries()) bytes.writeBigUInt64LE(BigInt.asUintN(64, each), 8 * at)
  return hashOf(bytes)
}

function ofStructure(name: string, fields: Readonly<Record<string, bigint>>): bigint {
  return Object.entries(fields).reduce(
    (hash, [key, value]) => hash ^ ofNumbers(ofText(key), value),
    ofText(name),
  )
}

/** Empty if there are no overrides. */
export function customizationHash(overrides: ChainOverrides): string {
  const { protocol = '', connectTimeoutMs = 0, meshGatewayMode = '' } = overrides
  if (!protocol && !connectTimeoutMs && !meshGatewayMode) return ''
  const hash = ofStructure('', {
    OverrideMeshGateway: ofStructure('MeshGatewayConfig', { Mode: ofText(meshGatewayMode) }),
    OverrideProtocol: ofText(protocol),
    OverrideConnectTimeout: ofNumbers(BigInt(Math.round(connectTimeoutMs * 1e6))),
  })
  return hash.toString(16).slice(0, 8)
}
