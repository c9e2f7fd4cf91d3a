/** Whom auth methods trust, and what they send and show. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { newAuthMethod } from '../../../src/features/acl/login/auth-methods.ts'
import { fetchJson } from '../../../src/features/acl/login/fetch-json.ts'
import { Authority, Issuer, Kubernetes, reviewer } from './issuers.ts'
import { TestSurroundings } from './surroundings.ts'

async function started<Server extends Issuer | Kubernetes>(server: Server): Promise<Server> {
  await server.start()
  onTestFinished(() => server.stop())
  return server
}

const root = new Authority('root')
const intermediate = new Authority('intermediate', root)
const ca = intermediate.certificate
type Identity = ReturnType<Authority['issue']>

async function logIn(type: string, config: Record<string, unknown>, token: string): Promise<void> {
  await (await newAuthMethod({ name: 'm', type, config }, new TestSurroundings())).login(token)
}

describe.each<[string, (identity: Identity) => Promise<void>]>([
  [
    'JWKSCACert',
    async (identity) => {
      const issuer = await started(new Issuer(identity))
      await logIn('jwt', { JWKSURL: `${issuer.url}/keys`, JWKSCACert: ca }, await issuer.issue({}))
    },
  ],
  [
    'OIDCDiscoveryCACert',
    async (identity) => {
      const issuer = await started(new Issuer(identity))
      const config = { OIDCDiscoveryURL: issuer.url, OIDCDiscoveryCACert: ca }
      await logIn('jwt', config, await issuer.issue({ iss: issuer.url }))
    },
  ],
  [
    'CACert',
    async (identity) => {
      const { url, accounts } = await started(new Kubernetes(intermediate, identity))
      accounts.set('a.b.c', 'shop:web')
      await logIn('kubernetes', { Host: url, CACert: ca, ServiceAccountJWT: reviewer }, 'a.b.c')
    },
  ],
])('an intermediate authority in %s', (_, logInWith) => {
  test('is trusted', async () => {
    await expect(logInWith(intermediate.issue())).resolves.toBeUndefined()
  })

  test.each([
    ['its parent', root.issue()],
    ['its sibling', new Authority('sibling', root).issue()],
    ['an authority with its name', new Authority('intermediate', root).issue()],
    ['its certificate for another host', intermediate.issue('127.0.17.2')],
  ])('does not make %s trusted', async (_name, identity) => {
    await expect(logInWith(identity)).rejects.toThrow(/no response from .*(certificate|signature)/)
  })
})

describe('a redirect', () => {
  async function redirecting(from: Issuer, to: Issuer): Promise<[Issuer, Issuer]> {
    await Promise.all([started(from), started(to)])
    from.intercept = () => [307, {}, { Location: `${to.url}/keys` }]
    return [from, to]
  }
  const secure = (): Issuer => new Issuer(intermediate.issue())

  test('never leads from HTTPS to HTTP', async () => {
    const [from, to] = await redirecting(secure(), new Issuer())
    await expect(fetchJson({ url: from.url, ca })).rejects.toThrow('redirects to an address without HTTPS')
    expect(to.asked).toEqual([])
  })

  test('only leads to servers of the same authority', async () => {
    const [from, to] = await redirecting(secure(), new Issuer(root.issue()))
    await expect(fetchJson({ url: from.url, ca })).rejects.toThrow('certificate')
    expect(to.asked).toEqual([])
  })

  test('is not followed with a token', async () => {
    const [from, to] = await redirecting(secure(), secure())
    await expect(fetchJson({ url: from.url, ca, token: reviewer })).rejects.toThrow('status 307')
    expect(to.asked).toEqual([])
  })

  test('does not take the password in the address to another server', async () => {
    const [from, to] = await redirecting(new Issuer(), secure())
    to.intercept = ({ headers }) => [200, Object.keys(headers).toSorted()]
    const url = from.url.replace('//', '//user:secret@')
    expect(await fetchJson({ url, ca })).toEqual(['accept', 'connection', 'host', 'user-agent'])
  })

  test('in a circle ends', async () => {
    const issuer = await started(new Issuer())
    issuer.intercept = () => [301, {}, { Location: '/' }]
    await expect(fetchJson({ url: issuer.url })).rejects.toThrow('stopped after 10 redirects')
  })
})

test.each([
  [429, { 'Retry-After': '0' }, 10],
  [503, { 'Retry-After': new Date(0).toUTCString() }, 10],
  [429, { 'Retry-After': '3600' }, 1],
  [429, { 'Retry-After': 'soon' }, 1],
  [429, {}, 1],
  [403, { 'Retry-After': '0' }, 1],
])('status %i with %j causes %i requests', async (status, headers, requests) => {
  const issuer = await started(new Issuer())
  issuer.intercept = () => [status, {}, headers]
  await expect(fetchJson({ url: issuer.url })).rejects.toThrow(`status ${status}`)
  expect(issuer.asked).toHaveLength(requests)
})

test('an error shows neither the answer nor secrets in the address', async () => {
  const issuer = await started(new Issuer())
  issuer.intercept = () => [500, 'secret']
  const url = `${issuer.url.replace('//', '//user:secret@')}/keys?key=secret`
  await expect(fetchJson({ url })).rejects.toMatchObject({
    message: `${issuer.url}/keys returned status 500`,
  })
})
