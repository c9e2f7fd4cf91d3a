import { expect, test } from 'vitest'
import type { GatewayService } from '../../../../src/features/mesh/catalog/gateway-service.ts'
import { fileSecrets } from '../../../../src/features/mesh/envoy/file-secrets.ts'
import { messageNames } from '../../../../src/features/mesh/envoy/resource.ts'
import { messageType } from '../../../../src/features/mesh/xds/encode.ts'
import { Protocol } from '../../../../src/features/mesh/xds/protocol.ts'
import { Fallbacks } from '../../../../src/features/mesh/xds/rejections/fallbacks.ts'
import { Variants } from '../../../../src/features/mesh/xds/rejections/variants.ts'
import { SharedEncoder } from '../../../../src/features/mesh/xds/shared-encoder.ts'

const link = { service: 'db', caFile: '/ca/ca.pem', certFile: '/own/cert.pem', keyFile: '/keys/key.pem' }

/** The directories that Envoy is told to watch for the secret with `file`, in each of three minutes. */
function watched(
  file: string,
  rejects: (secret: string, minute: number) => boolean,
  { version = '1.36.4', message = 'Invalid path' } = {},
): string[] {
  const [protocol, encoder] = [new Protocol('delta'), new SharedEncoder()]
  const [fallbacks, variants] = [new Fallbacks(protocol, encoder), new Variants(protocol, encoder)]
  const secrets = fileSecrets([link as GatewayService])
  const request = { type: 'secret', nonce: '', subscribe: [], unsubscribe: [], initialVersions: {} } as const
  protocol.receive({ ...request, subscribe: secrets.map(({ name }) => name) })
  const exchange = (minute: number): string[] => {
    const response = protocol.next(fallbacks.snapshot()!)
    if (!response) return []
    const { resources, nonce } = variants.varied(response, '')
    const sent = resources.map(({ bytes }) => JSON.stringify(messageType(messageNames.secret).decode(bytes)))
    const error = sent.some((secret) => rejects(secret, minute)) ? 'rejected' : undefined
    const rejected = protocol.receive({ ...request, nonce, error })?.resources ?? []
    variants.noteRequest({ ...request, nonce, error })
    fallbacks.noteRejected('secret', rejected, '')
    variants.noteRejectedSecrets(rejected, message, version)
    const paths = sent.flatMap(
      (secret) => (secret.includes(file) && /"path":"(.*?)"/.exec(secret)?.[1]) || [],
    )
    return [...paths, ...exchange(minute)]
  }
  return [0, 1, 2].map((minute) => {
    variants.update(secrets)
    fallbacks.update(secrets, undefined)
    fallbacks.rereadFiles()
    return exchange(minute).join(' ')
  })
}

test.each<[string, (secret: string, minute: number) => boolean, string[]]>([
  ['is accepted', () => false, ['/own/.', '/own/./.', '/own/.']],
  [
    'arrives late',
    (secret, minute) => secret.includes('cert.pem') && minute === 0,
    ['/own/. /./.', '/.', '/own/./.'],
  ],
  ['never arrives', (secret) => secret.includes('cert.pem'), ['/own/. /./.', '/.', '/./.']],
  [
    'is half written',
    (secret, minute) => secret.includes('cert.pem') && minute === 1,
    ['/own/.', '/own/./. /.', '/./.'],
  ],
])('only a rejected secret loses its watch: a certificate that %s', (_, rejects, directories) => {
  expect(watched('cert.pem', rejects)).toEqual(directories)
  expect(watched('ca.pem', rejects)).toEqual(['/ca/.', '/ca/./.', '/ca/.'])
})

test('an unlistable directory stays unwatched', () => {
  const message = 'unable to add filesystem watch for file /own/./'
  const rejects = (secret: string): boolean => secret.includes('/own/.')
  expect(watched('cert.pem', rejects, { message })).toEqual(['/own/. /./.', '/.', '/./.'])
  expect(watched('ca.pem', rejects, { message })).toEqual(['/ca/.', '/ca/./.', '/ca/.'])
})

test.each([
  ['1.40.2', 'cert.pem', 'Invalid path', '/own/.'],
  ['1.37.0', 'cert.pem', 'Invalid path', '/own/.'],
  ['1.36.4', 'ca.pem', 'Invalid path', '/ca/.'],
  ['1.36.4', 'ca.pem', 'Failed to load trusted CA certificates from /ca/ca.pem', '/./.'],
  ['1.40.2', 'ca.pem', 'Failed to load trusted CA certificates from /ca/ca.pem', '/ca/.'],
  ['', 'cert.pem', 'Invalid path', '/./.'],
  ['1.40.2', 'ca.pem', 'unable to add filesystem watch for file /ca/./', '/./.'],
])('after Envoy %j has rejected %s with "%s", it watches %s', (version, file, message, directory) => {
  const rejects = (secret: string): boolean => secret.includes(file)
  expect(watched(file, rejects, { version, message }).at(-1)).toBe(directory)
})
