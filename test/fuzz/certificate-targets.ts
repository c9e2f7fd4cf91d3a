/** What the certificate authority of the mesh reads. */
import { generateKeyPairSync } from 'node:crypto'
import { ask, registryWorld } from '../support/api-world.ts'
import type { Target } from './targets.ts'

const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const PublicKey = publicKey.export({ type: 'spki', format: 'pem' })
const PrivateKey = privateKey.export({ type: 'pkcs8', format: 'pem' })
const configure = 'PUT /v1/connect/ca/configuration'

function target(line: string, samples: readonly object[]): Target {
  return {
    name: line,
    samples: samples.map((sample) => Buffer.from(JSON.stringify(sample))),
    open() {
      const { api, registry } = registryWorld()
      registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'c1' })
      const founded = ask(api, configure, { body: { Provider: 'consul', Config: { CSRMaxPerSecond: 0 } } })
      return async (body) => {
        await founded
        if ((await ask(api, line, { body })).text.includes('internal error'))
          throw new Error('a fault of ours')
      }
    },
  }
}

export const certificateTargets: readonly Target[] = [
  target(configure, [
    {
      Provider: 'consul',
      Config: { LeafCertTTL: '24h', RootCertTTL: 4e16, CSRMaxPerSecond: '5', SkipValidate: true },
    },
    { Provider: 'consul', Config: { PrivateKey, test_state: { a: 'b' } }, ForceWithoutCrossSigning: true },
  ]),
  target('POST /v1/internal/connect/ca/sign', [
    { Service: 'web', PublicKey },
    { Service: 'edge', PublicKey, DNSNames: ['*.ingress.consul'] },
  ]),
]
