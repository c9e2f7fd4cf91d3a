/** The `jwt` method with issuers that change their keys, fail, or differ from the usual. */
import { generateKeyPairSync, sign, type KeyObject } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { matchingRules } from '../../../src/features/acl/login/binding.ts'
import type { BindingRuleData } from '../../../src/state/access.ts'
import { JwtAuth } from '../../../src/features/acl/login/jwt.ts'
import { RegistryError } from '../../../src/base/failure.ts'
import { Issuer } from './issuers.ts'
import { HastyClock, TestSurroundings } from './surroundings.ts'

let issuer: Issuer
let surroundings: TestSurroundings
beforeEach(() => {
  surroundings = new TestSurroundings(new HastyClock())
  issuer = new Issuer()
  return issuer.start()
})
afterEach(() => issuer.stop())

const aMethod = (config: Record<string, unknown>): JwtAuth => new JwtAuth(config, surroundings)
const aJwt = (times?: Parameters<Issuer['issue']>[1]): Promise<string> =>
  issuer.issue({ iss: issuer.url }, times ?? { iat: 0, exp: 600 })

/** `accepted`, or the reason. Fails for an internal error. */
async function outcome(method: JwtAuth, token: string): Promise<string> {
  try {
    await method.login(token)
    return 'accepted'
  } catch (error) {
    if (error instanceof RegistryError) return error.message
    throw error
  }
}

describe.each([
  ['JWKSURL', '/keys'],
  ['OIDCDiscoveryURL', ''],
])('with %s', (setting, path) => {
  async function usedMethod(): Promise<[JwtAuth, string]> {
    const [method, token] = [aMethod({ [setting]: issuer.url + path }), await aJwt()]
    expect(await outcome(method, token)).toBe('accepted')
    return [method, token]
  }

  test.each<[number, unknown]>([
    [503, {}],
    [200, { error: 'maintenance' }],
    [200, null],
  ])('known keys work for days while the issuer answers %i %j, and no others', async (status, body) => {
    const [method, token] = await usedMethod()
    issuer.intercept = () => [status, body]
    for (let day = 0; day < 3; day++) {
      surroundings.clock.advance(86_400_000)
      expect(await outcome(method, token)).toBe('accepted')
    }
    issuer.rotate()
    expect(await outcome(method, await aJwt())).toContain(`${issuer.url}/keys`)
    expect(surroundings.warnings).toHaveLength(1)
    issuer.intercept = () => {}
    expect(await outcome(method, await aJwt())).toBe('accepted')
  })

  test('known keys work while nothing listens', async () => {
    const [method, token] = await usedMethod()
    await issuer.stop()
    surroundings.clock.advance(3_600_000)
    expect(await outcome(method, token)).toBe('accepted')
  })

  test.each(['k2', 'k1'])('a new key with the id %s works at once, and ends the old one', async (kid) => {
    const [method, old] = await usedMethod()
    issuer.rotate(kid)
    expect(await outcome(method, await aJwt())).toBe('accepted')
    expect(await outcome(method, old)).toContain('error verifying token')
  })

  test('a withdrawn key is refused after ten minutes', async () => {
    const [method, token] = await usedMethod()
    issuer.rotate()
    surroundings.clock.advance(600_000)
    expect(await outcome(method, token)).toContain('error verifying token')
  })

  test("Kubernetes' key endpoint only serves application/jwk-set+json", async () => {
    issuer.intercept = ({ url, headers }) =>
      url === '/keys' && !headers.accept?.includes('application/jwk-set+json') ? [406, {}] : undefined
    await usedMethod()
  })

  test('the keys may be behind a redirect', async () => {
    issuer.intercept = ({ url }) => {
      if (url === '/keys') return [302, {}, { Location: '/moved' }]
      return url === '/moved' ? [200, issuer.keySet] : undefined
    }
    await usedMethod()
  })

  test('a damaged key is named as the reason', async () => {
    const keys = issuer.keySet.keys.map((key) => ({ ...key, x: 'AA' }))
    issuer.intercept = ({ url }) => (url === '/keys' ? [200, { keys }] : undefined)
    expect(await outcome(aMethod({ [setting]: issuer.url + path }), await aJwt())).toMatch(/^error verifying/)
  })
})

describe('with OIDC discovery, as in Consul 1.21.4', () => {
  test.each([
    [{ iat: 0 }, 'no expiration time'],
    [{ exp: -30 }, 'expired'],
    [{ exp: 999, nbf: 600 }, 'not valid yet'],
    [{ exp: 999, nbf: 200 }, 'accepted'],
    [{ exp: 9_999 }, 'accepted'],
  ])('the times %j give "%s", whatever the leeways', async (times, text) => {
    const method = aMethod({ OIDCDiscoveryURL: issuer.url, ClockSkewLeeway: '1h', ExpirationLeeway: '1h' })
    expect(await outcome(method, await aJwt(times))).toContain(text)
  })

  test.each([
    [['RS256'], [], 'its algorithm is not one of RS256;'],
    [undefined, [], 'its algorithm is not one of RS256;'],
    [['HS256', 'none'], [], 'its algorithm is not one of RS256;'],
    [['ES256'], ['PS256'], 'its algorithm is not one of PS256;'],
    [['RS256', 'ES256'], [], 'accepted'],
    [['RS256'], ['ES256'], 'accepted'],
  ])('ES256, with %j announced and %j configured, gives "%s"', async (announced, JWTSupportedAlgs, text) => {
    issuer.announced = announced
    const method = aMethod({ OIDCDiscoveryURL: issuer.url, JWTSupportedAlgs })
    expect(await outcome(method, await aJwt())).toContain(text)
  })
})

test('an algorithm works as soon as the issuer announces it', async () => {
  const method = aMethod({ OIDCDiscoveryURL: issuer.url })
  issuer.announced = ['RS256']
  expect(await outcome(method, await aJwt())).toContain('its algorithm')
  issuer.announced = ['ES256']
  expect(await outcome(method, await aJwt())).toBe('accepted')
})

describe('with RSA keys', () => {
  const short = generateKeyPairSync('rsa', { modulusLength: 1_024 })
  const long = generateKeyPairSync('rsa', { modulusLength: 2_048 })
  const pem = (key: KeyObject): string => key.export({ type: 'spki', format: 'pem' }).toString()
  const reason = 'the RSA key has 1024 bits, but at least 2048 are required'

  function signed(key: KeyObject, claims: unknown = { iat: Date.now() / 1_000 }): string {
    const parts = [{ alg: 'RS256' }, claims].map((part) => Buffer.from(JSON.stringify(part)))
    const text = parts.map((part) => part.toString('base64url')).join('.')
    return `${text}.${sign('sha256', Buffer.from(text), key).toString('base64url')}`
  }

  test('a short one is refused with its length', async () => {
    await expect(aMethod({ JWTValidationPubKeys: [pem(short.publicKey)] }).check()).rejects.toThrow(reason)
    issuer.intercept = () => [200, { keys: [short.publicKey.export({ format: 'jwk' })] }]
    expect(await outcome(aMethod({ JWKSURL: issuer.url }), signed(short.privateKey))).toContain(reason)
  })

  test('a short one does not hide the others', async () => {
    const method = aMethod({ JWTValidationPubKeys: [pem(short.publicKey), pem(long.publicKey)] })
    await method.check()
    expect(await outcome(method, signed(long.privateKey))).toBe('accepted')
    expect(await outcome(method, signed(short.privateKey))).toContain(reason)
  })

  test('signed claims must be an object', async () => {
    const method = aMethod({ JWTValidationPubKeys: [pem(long.publicKey)] })
    expect(await outcome(method, signed(long.privateKey, null))).toContain('not a JSON object')
  })
})

test.each([{ _claim_names: { groups: 'src1' } }, { hasgroups: true }])(
  'groups that the issuer has left out with %j do not count as none',
  async (claims) => {
    const method = aMethod({ OIDCDiscoveryURL: issuer.url, ListClaimMappings: { groups: 'teams' } })
    const identity = await method.login(await issuer.issue({ iss: issuer.url, ...claims }))
    const rule = { selector: 'guests not in list.teams' } as BindingRuleData
    expect(matchingRules(identity, [rule], method, surroundings)).toEqual([])
    expect(matchingRules(await method.login(await aJwt()), [rule], method, surroundings)).toEqual([rule])
  },
)

test('a new method with discovery needs an audience, but a stored one without it still works', async () => {
  const stored = aMethod({ OIDCDiscoveryURL: issuer.url })
  await expect(stored.check()).rejects.toThrow("'OIDCDiscoveryURL' needs 'BoundAudiences'")
  expect(await outcome(stored, await issuer.issue({ iss: issuer.url, aud: 'a' }))).toBe('accepted')
  await aMethod({ OIDCDiscoveryURL: issuer.url, BoundAudiences: ['a'] }).check()
  await aMethod({ JWKSURL: `${issuer.url}/keys` }).check()
})
