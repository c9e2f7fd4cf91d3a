/** `login -type=oidc`: sends the user to the identity provider, and waits until the browser returns. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { formatAddress, parseAddress } from '../../base/address.ts'
import { system } from '../../system/system.ts'
import type { AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import type { CliEnvironment } from '../environment.ts'

interface BrowserLogin {
  readonly login: { readonly AuthMethod: string }
  /** Where to wait for the browser. */
  readonly address: string
  readonly opensBrowser: boolean
  readonly keep: (secret: string) => Promise<void>
}

/** The callback request that completes the login. */
interface Arrival {
  readonly parameters: URLSearchParams
  /** Shows the result in the browser, if that is waiting. */
  tell(text: string): Promise<void>
}

const callbackPath = '/oidc/callback'
/** How long the servers accept a login's `state` parameter. */
const waitMinutes = 10
const foreign = 'This is not the callback URL for this login.'

export async function logInWithBrowser(
  { api, cli }: { readonly api: AgentApi; readonly cli: CliEnvironment },
  { login, address, opensBrowser, keep }: BrowserLogin,
): Promise<void> {
  const server = createServer()
  try {
    const RedirectURI = `http://${await listen(server, address)}${callbackPath}`
    const ClientNonce = randomUUID()
    const { AuthURL } = await api.call('POST /v1/acl/oidc/auth-url', {
      body: { ...login, RedirectURI, ClientNonce },
    })
    const arrival = await arrivalFrom(webUrl(AuthURL), { server, cli, opensBrowser })
    try {
      const callback = { AuthMethod: login.AuthMethod, ClientNonce, ...grantIn(arrival.parameters) }
      const { SecretID, Person } = await api.call('POST /v1/acl/oidc/callback', { body: callback })
      await keep(SecretID)
      const success = Person ? `You are logged in as ${Person}.` : 'You are logged in.'
      cli.printError(success)
      await arrival.tell(`${success} You can close this window.`)
    } catch (error) {
      await arrival.tell((error as Error).message)
      throw error
    }
  } finally {
    server.close()
    server.closeAllConnections()
  }
}

/** Resolves with the listening address, with port 0 replaced by the assigned port. */
async function listen(server: Server, text: string): Promise<string> {
  const address = parseAddress(text, 8_550)
  if (!address)
    throw new CliError(`-oidc-callback-listen-addr is not an address such as localhost:8550: ${text}`)
  try {
    await once(server.listen(address.port, address.host), 'listening')
  } catch (error) {
    const remedy = 'choose another address with -oidc-callback-listen-addr'
    throw new CliError(`Error waiting for the browser at ${text}: ${(error as Error).message}; ${remedy}`)
  }
  return formatAddress({ host: address.host, port: (server.address() as AddressInfo).port })
}

/** The programs that open web pages would also open files, and start other programs. */
function webUrl(text: string): URL {
  const url = URL.parse(text)
  if (url && /^https?:$/.test(url.protocol)) return url
  throw new CliError(
    `Error logging in: the agent responded with ${JSON.stringify(text)}, which is not a web page`,
  )
}

interface Waiting {
  readonly server: Server
  readonly cli: CliEnvironment
  readonly opensBrowser: boolean
}

/** Accepts only this login's `state`, because any web page can send the browser to our port. */
function arrivalFrom(start: URL, { server, cli, opensBrowser }: Waiting): Promise<Arrival> {
  const { promise, resolve, reject } = Promise.withResolvers<Arrival>()
  let isWaiting = true
  const arrives = (address: string, tell: Arrival['tell']): void => {
    const parameters = URL.parse(address.trim(), 'http://localhost')?.searchParams
    if (!isWaiting || parameters?.get('state') !== start.searchParams.get('state')) return void tell(foreign)
    isWaiting = false
    resolve({ parameters, tell })
  }
  server.on('request', ({ url = '' }, response) => {
    const closed = new Promise<void>((done) => response.on('close', done))
    arrives(url, (text) => {
      const headers = { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' }
      response.writeHead(200, { ...headers, 'Cache-Control': 'no-store' }).end(`${text}\n`)
      return closed
    })
  })
  const askForAddress = (): void => {
    cli.printError(
      'If the browser runs on another host, it ends at a page that it cannot load. Paste the address of that page here:',
    )
    cli.readLines((line) => {
      if (line.trim() === '') return
      arrives(line, async (text) => {
        if (text === foreign) cli.printError(text)
      })
    })
  }
  cli.printError(`To log in, open this address in a browser:\n\n    ${start.href}\n`)
  void (opensBrowser ? openBrowser(start.href, cli) : Promise.resolve(false)).then((isOpen) => {
    if (!isOpen && isWaiting) askForAddress()
  })
  const late = new CliError(`Error logging in: the browser has not returned within ${waitMinutes} minutes`)
  const timer = setTimeout(reject, waitMinutes * 60_000, late)
  return promise.finally(() => clearTimeout(timer))
}

/** Resolves with false if there is no browser, or it fails. */
async function openBrowser(url: string, cli: CliEnvironment): Promise<boolean> {
  const { BROWSER: chosen } = cli.environment
  const [command, ...args] = (chosen ? [chosen, url] : system.programs.browser(url, cli.environment)) ?? []
  if (command === undefined) return false
  return (await cli.startProgram({ command, args, environment: {}, withInput: false }).ended) === undefined
}

function grantIn(parameters: URLSearchParams): { State: string; Code: string; Iss?: string } {
  const [error, description, issuer] = ['error', 'error_description', 'iss'].map((name) =>
    parameters.get(name),
  )
  if (error) {
    const reason = [error, description]
      .filter(Boolean)
      .join(': ')
      .replaceAll(/\p{Cc}+/gu, ' ')
    throw new CliError(`Error logging in: the identity provider responded with ${reason}`)
  }
  return {
    State: parameters.get('state') ?? '',
    Code: parameters.get('code') ?? '',
    ...(issuer && { Iss: issuer }),
  }
}
