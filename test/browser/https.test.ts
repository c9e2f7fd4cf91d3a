/** The web UI over HTTPS, of an agent that requires client certificates. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { timeoutMs } from '../support/eventually.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { claimNet } from '../support/loopback-net.ts'
import { startBrowser } from './browser-page.ts'

const net = await claimNet()
const host = `${net}.2`
const origin = `https://${host}:8501`
const folder = mkdtempSync(join(tmpdir(), 'proconsul-page-'))
const authority = new OpensslAuthority(join(folder, 'ca'))
const own = authority.issue('agent', { names: `IP:${host}`, days: 5 })
const tls = `tls { https { ca_file = "${authority.file}" cert_file = "${own.cert}" key_file = "${own.key}" verify_incoming = true } }`
const agent = new AgentProcess(host, 'secure-1', ['-dev', '-https-port=8501', '-hcl', tls])
let browser: Browser

beforeAll(async () => {
  browser = await startBrowser()
  await agent.start()
})
afterAll(async () => {
  await browser.close()
  await agent.kill()
  rmSync(folder, { recursive: true })
})

test('it works with a client certificate only, and warns before that of the agent expires', async () => {
  onTestFailed(() => console.log(agent.output))
  // The browser does not know the authority.
  const ignoreHTTPSErrors = true
  const stranger = await browser.newContext({ ignoreHTTPSErrors })
  await expect((await stranger.newPage()).goto(`${origin}/ui/`)).rejects.toThrow(/net::ERR_/)
  const { cert, key } = authority.issue('browser', { uses: 'clientAuth' })
  const clientCertificates = [{ origin, certPath: cert, keyPath: key }]
  const context = await browser.newContext({ ignoreHTTPSErrors, clientCertificates })
  context.setDefaultTimeout(timeoutMs)
  const page = await context.newPage()
  await page.goto(`${origin}/ui/`)
  await page.getByRole('status').getByText('Leader: secure-1').waitFor()
  const notice = page.getByRole('alert').filter({ hasText: 'expires in' })
  await notice.waitFor()
  expect(await notice.textContent()).toMatch(
    /secure-1.*the certificate "CN=agent" in .* expires in \d days, on /,
  )
  await context.close()
  await stranger.close()
})
