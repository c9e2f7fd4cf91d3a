/** Checks of ASP.NET Core's server. `DOTNET=FILE` names the .NET 10 SDK, such as `dotnet-sdk` with `dotnet-aspnetcore` from conda-forge. */
import { execFile, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { cert, key } from '../agent/local/probes/certificate.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

const dotnet = process.env['DOTNET'] ?? ''
const host = `${await claimNet()}.1`

const Endpoints = {
  plain: { Url: `http://${host}:5000`, Protocols: 'Http1' },
  // The default of the gRPC template.
  grpc: { Url: `https://${host}:5001`, Protocols: 'Http2' },
  both: { Url: `https://${host}:5002`, Protocols: 'Http1AndHttp2' },
  old: { Url: `https://${host}:5003`, Protocols: 'Http1' },
  plainGrpc: { Url: `http://${host}:5004`, Protocols: 'Http2' },
}

/** Resolves with a function that returns its log of warnings. */
async function startKestrel(): Promise<() => string> {
  const cwd = mkdtempSync(join(tmpdir(), 'proconsul-kestrel-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  cpSync(join(import.meta.dirname, 'kestrel'), cwd, { recursive: true })
  const Kestrel = { Endpoints, Certificates: { Default: { Path: 'cert.pem', KeyPath: 'key.pem' } } }
  const settings = JSON.stringify({ Kestrel, Logging: { LogLevel: { Default: 'Warning' } } })
  for (const [name, text] of Object.entries({
    'cert.pem': cert,
    'key.pem': key,
    'appsettings.json': settings,
  }))
    writeFileSync(join(cwd, name), text)
  const offline = { DOTNET_CLI_TELEMETRY_OPTOUT: '1', DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE: 'true' }
  const env = {
    ...process.env,
    ...offline,
    HOME: cwd,
    TMPDIR: cwd,
    DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: '1',
  }
  await promisify(execFile)(dotnet, ['build', '--source', cwd, '--disable-build-servers', '-o', 'out'], {
    cwd,
    env,
  })
  const server = spawn(dotnet, ['out/kestrel.dll'], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void server.kill('SIGKILL'))
  let log = ''
  server.stdout.on('data', (chunk) => (log += String(chunk)))
  return () => log
}

test.runIf(dotnet)(
  'HTTP and gRPC checks follow the health of Kestrel, with each of its protocols',
  async () => {
    const agent = new AgentProcess(host, 's1', ['-dev'])
    onTestFinished(async () => {
      await agent.kill()
    })
    const [log] = await Promise.all([startKestrel(), agent.start()])
    const { plain, grpc, both, old } = Endpoints
    const Checks = [
      ...[plain, grpc, both, old].map(({ Url }) => ({ HTTP: `${Url}/health` })),
      { GRPC: `${host}:5001`, GRPCUseTLS: true },
      { GRPC: `${host}:5004` },
    ].map((check) => ({ ...check, Interval: '1s', TLSSkipVerify: true }))
    await agent.put('/v1/agent/service/register', { Name: 'orders', Checks })
    const allAre = (Status: string, output: RegExp) =>
      eventually(`all are ${Status}`, async () => {
        const found = Object.values(await agent.get<object>('/v1/agent/checks'))
        expect(found).toMatchObject(Checks.map(() => ({ Status, Output: expect.stringMatching(output) })))
        return true
      })
    await allAre('passing', /200 OK Output: Healthy|success/)
    expect(log()).toBe('')
    await fetch(`${plain.Url}/fail`, { method: 'POST' })
    await allAre('critical', /503 Service Unavailable Output: Unhealthy|didn't report service healthy/)
  },
)
