/** A real provider of OIDC in the test's process. Its pages are ours, because the built-in ones load fonts from the internet. */
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { decodeJwt, SignJWT } from 'jose'
import Provider, { type Context } from 'oidc-provider'
import { proconsul, run, type AgentProcess } from './agent-process.ts'
import { eventually } from './eventually.ts'

export const clientSecret = 'the secret of proconsul'
export const newRsaKey = (): KeyObject => generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey

/** The groups of each account. As with many providers, they are only in the user info. */
const groups: Readonly<Record<string, readonly string[]>> = {
  dev: ['developers'],
  mei: ['ops', 'staff'],
  guest: ['sales'],
}

const form = `<!doctype html><title>Sign in</title><link rel="icon" href="data:,"><form method="post">
  <label>Account <input name="account"></label><button>Sign in</button><button name="cancel" value="1">Cancel</button></form>`

export class IdentityProvider {
  /** Runs before each answer is sent, and may change or delay it. */
  intercept: (context: Context) => unknown = () => {}
  /** Whether it answers this request as if it did not know the client. */
  refuses: (request: IncomingMessage) => boolean = () => false
  readonly #server = createServer()
  readonly #key = newRsaKey()
  readonly #host: string

  constructor(host: string) {
    this.#host = host
  }

  get url(): string {
    return `http://${this.#host}:${(this.#server.address() as AddressInfo).port}`
  }

  /** `clients` are further ones beside `proconsul`. */
  async start(redirects: readonly string[], clients: readonly object[] = []): Promise<void> {
    await once(this.#server.listen(0, this.#host), 'listening')
    const provider = new Provider(this.url, {
      clients: [{ client_id: 'proconsul', client_secret: clientSecret }, ...clients].map((client) => ({
        ...client,
        redirect_uris: redirects,
      })),
      jwks: { keys: [{ ...this.#key.export({ format: 'jwk' }), kid: 'k1' }] },
      pkce: {
        required: (_: unknown, { clientId }: { readonly clientId: string }) => clientId === 'proconsul',
      },
      claims: { openid: ['sub'], email: ['email'], groups: ['groups'] },
      features: { devInteractions: { enabled: false } },
      cookies: { keys: ['cookie key'] },
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
      renderError: (context: Context, error: object) => void (context.body = error),
      findAccount: (_: unknown, sub: string) => ({
        accountId: sub,
        claims: () => ({ sub, email: `${sub}@example.com`, groups: groups[sub] }),
      }),
    })
    provider.use(async (context, next) => {
      await next()
      await this.intercept(context)
    })
    const handle = provider.callback()
    this.#server.on('request', (request, response) => {
      if (this.refuses(request))
        response.writeHead(401, { 'Content-Type': 'application/json' }).end('{"error":"invalid_client"}')
      else if (request.url?.startsWith('/interaction/')) void interact(provider, request, response)
      else handle(request, response)
    })
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  /** From now on, its ID tokens have these claims, and the signature of this key. */
  alterIdTokens(claims: object, key = this.#key): void {
    this.intercept = async ({ path, body }) => {
      if (path !== '/token') return
      const tokens = body as { id_token: string }
      const altered = new SignJWT({ ...decodeJwt(tokens.id_token), ...claims })
      tokens.id_token = await altered.setProtectedHeader({ alg: 'RS256', kid: 'k1' }).sign(key)
    }
  }

  /** Does what a person does with a new browser. Resolves with the address to which the provider sends it back. */
  async signIn(address: string, account: string): Promise<URL> {
    const cookies = new Map<string, string>()
    let url = new URL(address)
    while (url.origin === this.url) {
      const typed = url.pathname.startsWith('/interaction/') && {
        method: 'POST',
        body: new URLSearchParams({ account }),
      }
      const headers = { cookie: [...cookies.values()].join('; ') }
      const response = await fetch(url, { ...typed, redirect: 'manual', headers })
      for (const line of response.headers.getSetCookie())
        cookies.set(line.replace(/=.*/, ''), line.replace(/;.*/, ''))
      const [location, page] = [response.headers.get('location'), await response.text()]
      if (location === null) throw new Error(`the provider answered with ${response.status}: ${page}`)
      url = new URL(location, url)
    }
    return url
  }

  /** Runs the commands of the manual, as they are written there, with this provider and the page of this agent. */
  async setUp({ host, api }: AgentProcess, management: string): Promise<void> {
    const manual = readFileSync(join(import.meta.dirname, '../../docs/access-control.md'), 'utf8')
    const [, commands = ''] =
      /^## Log in with your identity provider$[^]*?^```\n([^]*?)^```$/m.exec(manual) ?? []
    const script = commands
      .replace('https://sso.example.com', this.url)
      .replace('https://consul.example.com', `http://${host}:8500`)
      .replace('"SECRET"', JSON.stringify(clientSecret))
    await eventually('the cluster has its first token, and the format level for OIDC', async () => {
      const headers = { 'x-consul-token': management }
      const { body } = await api.request('PUT', '/v1/acl/auth-method', {
        headers,
        body: '{"Name":"a","Type":"oidc"}',
      })
      return body.includes('OIDCDiscoveryURL')
    })
    const PATH = `${dirname(proconsul)}:${process.env['PATH']}`
    const { code, stderr } = await run(
      ['-e', '-c', script],
      { PATH, CONSUL_HTTP_ADDR: `${host}:8500`, CONSUL_HTTP_TOKEN: management },
      'sh',
    )
    if (code !== 0 || script === '') throw new Error(`the commands of the manual failed: ${stderr}`)
  }
}

async function interact(
  provider: Provider,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method === 'GET') return void response.writeHead(200, { 'Content-Type': 'text/html' }).end(form)
  const typed = new URLSearchParams(await text(request))
  if (typed.has('cancel')) return provider.interactionFinished(request, response, { error: 'access_denied' })
  const { params } = await provider.interactionDetails(request, response)
  const accountId = typed.get('account')
  const grant = new provider.Grant({ accountId, clientId: params.client_id })
  grant.addOIDCScope(params.scope)
  await provider.interactionFinished(request, response, {
    login: { accountId },
    consent: { grantId: await grant.save() },
  })
}
